public import ArgumentParser
import Foundation
public import StackFile

/// The options for a stack file's variables, in every command that reads stack files.
struct VariableArguments: ParsableArguments {
  @Option(
    name: .customLong("env-file"),
    help: ArgumentHelp(
      "A file of NAME=value lines for the stack files' variables. May be repeated; the environment wins.",
      valueName: "file"), completion: .file())
  var files: [String] = []

  @Option(
    name: .customLong("variable-rules"),
    help: ArgumentHelp(
      "Read .env, env_file, empty values and $ as this program does. Overrides the files' x-variable-rules.",
      valueName: "program"))
  var rules: VariableRules?

  /// Call this only once, because a file may be a pipe.
  ///
  /// - Throws: `CommandFailure` if a file cannot be read.
  func read() throws -> VariableOptions {
    let named = try files.map(InputFile.init).map {
      VariableFile(
        name: $0.name, bytes: try $0.contents(remedy: "give --env-file a file of NAME=value lines"))
    }
    return VariableOptions(rules: rules, files: named)
  }
}

extension VariableRules: ExpressibleByArgument {}

extension VariableOptions {
  /// Adds the `.env` in a stack file's directory, if there is one.
  func withImplicitFile(beside stackFile: String) -> VariableOptions {
    let path = String(stackFile.reversed().drop { $0 != "/" }.reversed()) + ".env"
    // Python's virtual environments are directories of this name, and opening a named pipe could block.
    guard files.isEmpty, InputFile(path: stackFile).directory != nil, InputFile(path: path).directory != nil
    else { return self }
    var options = self
    options.implicitFile = VariableFile(name: path, bytes: InputFile.start(of: path))
    return options
  }
}
