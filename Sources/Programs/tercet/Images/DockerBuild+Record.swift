import Cluster
import ClusterAuthority
import Foundation
import ProgramRunner
import StackFile

extension DockerBuild {
  /// The build as it would run now, with plain hashes and without IDs.
  func record() async -> BuildRecord {
    var record = BuildRecord(image: build.image)
    record.source = await source()
    record.context = build.hasRemoteContext ? Self.withoutLogin(build.context) : Self.relative(build.context)
    record.target = build.target
    record.arguments = build.arguments.map { Setting($0.name, fingerprint(of: "\($0.name)=\($0.value)")) }
    switch build.dockerfile {
    case .path(let path): record.dockerfile = Self.relative(path).flatMap { $0 == "Dockerfile" ? nil : $0 }
    case .inline(let text): record.inlineDockerfile = fingerprint(of: text)
    case nil: break
    }
    return record
  }

  /// Nil without Git, and if the commit has no file of the context, as for an ignored directory.
  private func source() async -> BuildRecord.Source? {
    guard !build.hasRemoteContext else {
      return build.context.firstMatch(of: /#([0-9a-f]{40})(:|$)/).map {
        BuildRecord.Source(commit: String($0.1), isClean: true)
      }
    }
    guard let objects = await git("rev-parse", "HEAD", "HEAD:./"),
      let commit = objects.split(separator: "\n").first
    else { return nil }
    let changes = await git("status", "--porcelain", "--untracked-files=normal", "--", ".")
    return BuildRecord.Source(commit: String(commit), isClean: changes == "")
  }

  /// - Returns: the output; nil after a failure.
  private func git(_ arguments: String...) async -> String? {
    // In one of Git's hooks, these variables name the hook's repository, and not the context's.
    let environment = ProcessInfo.processInfo.environment.filter {
      !["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"].contains($0.key)
    }
    let program = Program(
      ["git", "--no-optional-locks", "-C", context] + arguments, environment: environment)
    guard let ending = try? await program.run(outputLimit: 1 << 20), ending.code == 0 else { return nil }
    return String(decoding: ending.output, as: UTF8.self)
  }

  /// One spelling for `web`, `./web` and `web/`; nil for an absolute path.
  private static func relative(_ path: String) -> String? {
    guard !path.hasPrefix("/") else { return nil }
    let parts = path.split(separator: "/").filter { $0 != "." }
    return parts.isEmpty ? "." : parts.joined(separator: "/")
  }

  /// A token may stand before the host, or in the query of an archive's URL.
  private static func withoutLogin(_ url: String) -> String {
    url.replacing(#/://[^/]*@/#, with: "://").replacing(/\?[^#]*/, with: "")
  }
}
