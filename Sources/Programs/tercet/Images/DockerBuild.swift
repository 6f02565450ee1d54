import Cluster
import Foundation
import ProgramRunner
import StackFile

/// Builds a service's image with Docker's CLI, so `DOCKER_HOST`, contexts and the selected builder apply.
struct DockerBuild {
  let service: ServiceName
  let build: ImageBuild

  /// - Throws: `CommandFailure` if the context or the Dockerfile is missing.
  func checkFiles() throws {
    guard !build.hasRemoteContext else { return }
    guard FileManager.default.fileExists(atPath: context + "/.") else {
      throw failure(
        "its context \(context) is not a directory; the path starts from the stack file's directory")
    }
    let candidates: [String] =
      switch build.dockerfile {
      case .inline: []
      case .path(let path): [inContext(path)]
      case nil: ["Dockerfile", "dockerfile"].map(inContext)
      }
    if let first = candidates.first, !candidates.contains(where: FileManager.default.fileExists) {
      throw failure("\(first) does not exist; name the file in `build.dockerfile`, relative to the context")
    }
  }

  /// Docker's output goes to standard error.
  ///
  /// - Parameter architecture: such as `amd64`.
  /// - Throws: `CommandFailure`.
  func run(for architecture: String) async throws -> LocalImage {
    guard Program.find("docker") != nil else {
      throw failure("`docker` is not in PATH; install Docker's CLI")
    }
    StandardError.line("building \(service) for linux/\(architecture)")
    let secrets = try build.secrets.mapValues { try ScratchFile(holding: Data($0.bytes)) }
    defer { withExtendedLifetime(secrets) {} }
    let program = program(
      for: architecture, usesBuildx: await Self.usesBuildx(), secrets: secrets.mapValues(\.path))
    let input: [UInt8] = if case .inline(let text) = build.dockerfile { Array(text.utf8) } else { [] }
    let ending = try await program.runOnStandardError(input: input)
    guard ending.code == 0 else {
      throw failure(
        "`docker build` for linux/\(architecture) ended with \(ending.status); see its output above")
    }
    var image = try await LocalImage(named: localTag(for: architecture))
    guard image.architecture == architecture else {
      throw failure(
        "Docker made an image for \(image.architecture ?? "an unknown architecture"), and the nodes need \(architecture); "
          + "check the last `FROM`, and install Docker's buildx plugin")
    }
    image.name = build.image
    return image
  }

  /// - Parameter secrets: the files with their content, by ID.
  func program(for architecture: String, usesBuildx: Bool, secrets: [String: String]) -> Program {
    // Without --load, a builder in a container would leave the tags on the previous image.
    let command = usesBuildx ? ["docker", "buildx", "build", "--load"] : ["docker", "build", "--force-rm"]
    var program = Program(command, in: build.directory)
    // An attestation would give each build a new ID, and so a rollout if this Docker is also a node's.
    program.environment["BUILDX_NO_DEFAULT_ATTESTATIONS"] = "1"
    program.command += ["--platform=linux/\(architecture)", "--tag=\(build.image)"]
    program.command += ["--tag=\(localTag(for: architecture))"] + build.options
    if let target = build.target { program.command.append("--target=\(target)") }
    switch build.dockerfile {
    case .path(let path): program.command.append("--file=\(inContext(path))")
    case .inline: program.command.append("--file=-")
    case nil: break
    }
    for argument in build.arguments {
      if Self.configuresDocker(argument) {
        program.command.append("--build-arg=\(argument.name)=\(argument.value)")
      } else {
        program.command.append("--build-arg=\(argument.name)")
        program.environment[argument.name] = argument.value
      }
    }
    // The option's value is a line of CSV.
    program.command += secrets.map {
      "--secret=\"id=\($0.key.replacing("\"", with: "\"\""))\",src=\($0.value)"
    }
    program.command += ["--", context]
    return program
  }

  /// Arguments reach Docker in its environment, which other users cannot read, unless they would change its behaviour.
  private static func configuresDocker(_ argument: Setting) -> Bool {
    let name = argument.name.uppercased()
    guard !Setting.soundsSecret(name), ProcessInfo.processInfo.environment[argument.name] != argument.value
    else {
      return false
    }
    return ["PATH", "HOME", "TMPDIR"].contains(name) || name.hasSuffix("_PROXY")
      || ["DOCKER_", "BUILDX_", "BUILDKIT_", "LD_", "OTEL_", "SSH_", "SSL_", "XDG_"].contains(
        where: name.hasPrefix)
  }

  private static func usesBuildx() async -> Bool {
    guard ProcessInfo.processInfo.environment["DOCKER_BUILDKIT"] != "0" else { return false }
    return (try? await Program(["docker", "buildx", "version"]).run())?.code == 0
  }

  /// Keeps the image while the build for another architecture takes its name.
  private func localTag(for architecture: String) -> String {
    "\(ImageName.ofBuild(stack: service.stack, service: service.service)):\(architecture)"
  }

  /// An absolute path or a URL.
  var context: String {
    build.hasRemoteContext ? build.context : Self.path(build.context, from: build.directory ?? ".")
  }

  private func inContext(_ path: String) -> String {
    build.hasRemoteContext ? path : Self.path(path, from: context)
  }

  private static func path(_ path: String, from directory: String) -> String {
    URL(fileURLWithPath: path.hasPrefix("/") ? path : "\(directory)/\(path)").standardizedFileURL.path
  }

  func failure(_ reason: String) -> CommandFailure {
    CommandFailure(.error, "nothing was changed: cannot build \(service): \(reason)")
  }
}
