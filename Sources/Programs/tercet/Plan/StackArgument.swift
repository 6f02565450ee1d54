import ArgumentParser
import Cluster
import Foundation
import StackFile

/// A stack on the command line: `FILE`, or Docker's `-c FILE -c FILE NAME`.
struct StackArgument: ParsableArguments {
  @Argument(
    help: ArgumentHelp(
      "The stack file, or - for standard input. With -c: the stack's name.", valueName: "file-or-name"),
    completion: .file(extensions: ["yml", "yaml"]))
  var fileOrName: String?

  @Option(
    name: [.customShort("c"), .customLong("compose-file")],
    help: ArgumentHelp(
      "A stack file, or - for standard input. Repeat it to merge files; later ones override.",
      valueName: "file"),
    completion: .file(extensions: ["yml", "yaml"]))
  var files: [String] = []

  @OptionGroup var variables: VariableArguments

  @Option(
    name: .customLong("profile"),
    help: ArgumentHelp(
      "Include the services of this profile, or of all with '*'. May be repeated; replaces COMPOSE_PROFILES.",
      valueName: "name"))
  var profiles: [String] = []

  @Option(
    help: "The stack's name; otherwise the file's `name:`, otherwise its directory's.",
    completion: .names(.stack))
  var stack: String?

  /// Docker also takes `-c base.yml,prod.yml`.
  private var paths: [String] {
    guard !files.isEmpty else { return fileOrName.map { [$0] } ?? [] }
    return files.flatMap { file in
      !file.contains(",") || FileManager.default.fileExists(atPath: file)
        ? [file] : file.split(separator: ",").map(String.init)
    }
  }

  /// Where relative paths start.
  var directory: String? { paths.first.flatMap { InputFile(path: $0).directory?.path } }

  func validate() throws {
    guard !paths.isEmpty else { throw ValidationError("Name a stack file, as an argument or with -c.") }
    guard (paths + variables.files).count(where: { $0 == "-" }) <= 1 else {
      throw ValidationError("Standard input (-) can be read only once.")
    }
    guard !files.isEmpty, let name = fileOrName else { return }
    if name.hasSuffix(".yml") || name.hasSuffix(".yaml") {
      throw ValidationError("With -c, the argument is the stack's name. Write -c before \(name) too.")
    }
    if let stack, stack != name { throw ValidationError("The stack has two names: \(name) and \(stack).") }
  }

  /// Reads and merges the files; warnings go to standard error.
  ///
  /// - Throws: `CommandFailure` with all errors.
  func read(withBuilds: Bool) throws -> StackFile.Contents {
    let options = try variables.read().withImplicitFile(beside: paths[0])
    let sources = try Self.sources(at: paths)
    let name = stack ?? (files.isEmpty ? nil : fileOrName)
    do throws(StackFileError) {
      let (contents, warnings) = try StackFile.parse(
        sources, stackName: name, profiles: profiles, variables: options, readsBuilds: withBuilds)
      StandardError.warn(warnings)
      if withBuilds, contents.builds.isEmpty {
        StandardError.warn(.withoutEffect, "--build has no effect, because no service has `build`")
      }
      return contents
    } catch {
      throw CommandFailure(.error, "the stack file cannot be deployed\n\(error)")
    }
  }

  static func sources(at paths: [String]) throws -> [StackFile.Source] {
    let inputs = paths.map(InputFile.init)
    let environment = ProcessInfo.processInfo.environment
    return try inputs.map { try source($0, first: inputs[0], environment) }
  }

  /// As in Docker, relative paths start from the first file's directory. The fallback is the directory of the
  /// stack file that names the path.
  private static func source(_ file: InputFile, first: InputFile, _ variables: [String: String]) throws
    -> StackFile.Source
  {
    let remedy = "name a stack file, such as docker-stack.yml"
    let bytes = try file.contents(remedy: remedy)
    guard !bytes.isEmpty else { throw CommandFailure(.error, "\(file.name) is empty; \(remedy)") }
    let directories = [first.directory, file.directory]
    let surroundings = StackFile.Surroundings(
      variables: { variables[$0] },
      readFile: { path in
        let found = directories.map { URL(fileURLWithPath: path, relativeTo: $0).standardizedFileURL.path }
          .filter(FileManager.default.fileExists(atPath:))
        if Set(found).count > 1 {
          StandardError.warn(
            .asInSwarm, "\(file.name): `\(path)` is read from \(found[0]), as by Docker, not \(found[1])")
        }
        return found.first.flatMap { InputFile.start(of: $0) }
      }, directory: first.directory?.path)
    var source = StackFile.Source(bytes: bytes, fileName: file.name, surroundings: surroundings)
    source.isInOwnDirectory = !file.isStandardInput
    return source
  }
}
