internal import Cluster
internal import Glibc
internal import ProgramRunner
internal import Support

/// A node needs JuiceFS and the kernel's FUSE for a mount.
struct MountRequirements: Sendable {
  /// The search path for programs. Nil means `PATH`.
  var searchPath: String?
  var device = "/dev/fuse"

  /// The path of `juicefs`.
  ///
  /// - Throws: the first requirement that is missing, with its remedy.
  func program() async throws(MountError) -> String {
    let remedy =
      "install JuiceFS \(JuiceFS.oldestVersion) or later from https://github.com/juicedata/juicefs/releases "
      + "as /usr/local/bin/juicefs"
    guard let program = Program.find("juicefs", in: searchPath) else {
      throw MountError("the program juicefs is missing on this node; \(remedy)")
    }
    let descriptor = open(device, O_RDWR | O_CLOEXEC)
    guard descriptor >= 0 else {
      let cause = MountError(failedTo: "open \(device)").text
      throw MountError(
        "\(cause); run `modprobe fuse`, or pass the device to the container that the node runs in")
    }
    close(descriptor)
    let output: String
    do {
      output = try await withDeadline(.seconds(30)) {
        let ending = try await Program([program, "version"], environment: [:])
          .run(outputLimit: 1 << 16, errorLimit: 1 << 16)
        return ending.text + ending.error
      }
    } catch {
      throw MountError("`\(program) version` has failed: \(quoting: "\(error)"); \(remedy)")
    }
    guard let version = Self.version(in: output) else {
      let line = output.prefix { !$0.isNewline }.prefix(200)
      throw MountError("`\(program) version` has printed no version: \(quoting: line); \(remedy)")
    }
    guard !version.lexicographicallyPrecedes(Self.version(in: JuiceFS.oldestVersion) ?? []) else {
      let text = version.map(String.init).joined(separator: ".")
      throw MountError("\(program) has version \(text), which is too old; \(remedy)")
    }
    return program
  }

  /// The first three numbers with dots between them, as in `juicefs version 1.4.2+2026-05-01.abcdef`.
  private static func version(in text: String) -> [Int]? {
    let words = text.split { !$0.isNumber && $0 != "." }
    return words.map { $0.split(separator: ".").compactMap { Int($0) } }.first { $0.count == 3 }
  }
}
