import ArgumentParser
import Cluster
import StackFile

/// The stack files from which a recovery builds the images that came from no registry.
struct RebuildOptions: ParsableArguments {
  @Option(
    name: .customLong("build"),
    help: ArgumentHelp(
      "Build the missing images by this stack file's `build`. Write STACK=FILE if several stacks lack images. May be repeated.",
      valueName: "file"), completion: .file(extensions: ["yml", "yaml"]))
  var files: [String] = []

  @OptionGroup var variables: VariableArguments

  @Option(
    name: .customLong("profile"),
    help: ArgumentHelp(
      "Accepted as by deploy, but not needed: every exported service is built, whatever its profiles are.",
      valueName: "name"))
  var profiles: [String] = []

  @Flag(
    name: .customLong("accept-build-changes"),
    help: "Build the images although their commit, target or arguments differ from the deployed build's.")
  var acceptsChanges = false

  func validate() throws {
    if files.isEmpty, acceptsChanges { throw ValidationError("--accept-build-changes needs --build.") }
    if files.isEmpty, !variables.files.isEmpty { throw ValidationError("--env-file needs --build.") }
    if files.isEmpty, variables.rules != nil { throw ValidationError("--variable-rules needs --build.") }
    if files.isEmpty, !profiles.isEmpty { throw ValidationError("--profile needs --build.") }
  }

  /// - Parameters:
  ///   - stacks: those that lack images.
  ///   - names: all stacks of the export.
  /// - Returns: the builds by stack.
  func read(for stacks: [Stack], among names: [String]) throws -> [String: StackFile.Contents] {
    guard let first = stacks.first else { return [:] }
    var paths: [String: [String]] = [:]
    for file in files {
      if let name = names.first(where: { file.hasPrefix($0 + "=") }) {
        paths[name, default: []].append(String(file.dropFirst(name.count + 1)))
      } else if stacks.count == 1 {
        paths[first.name, default: []].append(file)
      } else {
        throw CommandFailure(
          .error,
          "nothing was changed: the stacks \(stacks.map(\.name).joined(separator: ", ")) lack images; "
            + "name the stack of \(file) with --build STACK=FILE")
      }
    }
    let options = try variables.read()
    var contents: [String: StackFile.Contents] = [:]
    for stack in stacks {
      guard let own = paths[stack.name] else { continue }
      let sources = try StackArgument.sources(at: own)
      do throws(StackFileError) {
        let (builds, warnings) = try StackFile.parseBuilds(
          sources, of: stack, variables: options.withImplicitFile(beside: own[0]))
        StandardError.warn(warnings)
        contents[stack.name] = builds
      } catch {
        throw CommandFailure(
          .error, "nothing was changed: the builds of stack \(stack.name) cannot be read\n\(error)")
      }
    }
    return contents
  }
}
