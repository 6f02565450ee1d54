/// The program whose reading of `.env`, `env_file`, empty values and `$` a stack's files want.
public enum VariableRules: String, CaseIterable, Sendable {
  /// The variables are read as `docker compose` reads them.
  case compose
  /// The variables are read as `docker stack` reads them.
  case swarm

  static let key = "x-variable-rules"

  /// The program's name, for messages.
  var programName: String { self == .compose ? "Compose" : "Swarm" }

  /// The choice of the last file that has the key. The value cannot be a variable: it decides how those are read.
  static func declared(in roots: [Element]) -> VariableRules? {
    let choices = roots.compactMap { $0.value(key) }.compactMap { element in
      let rules = element.rawText.flatMap { VariableRules(rawValue: $0.lowercased()) }
      if rules == nil { element.error("the value is neither `compose` nor `swarm`") }
      return rules
    }
    return choices.last
  }
}

/// The command line's part in reading a stack's variables.
public struct VariableOptions {
  /// Overrides the files' `x-variable-rules`.
  public var rules: VariableRules?
  /// The files of `--env-file`. A later file overrides an earlier file, and the environment overrides all.
  public var files: [VariableFile]
  /// The `.env` beside the first stack file. Only Compose's rules read it, and only if `files` is empty.
  public var implicitFile: VariableFile?

  public init(rules: VariableRules? = nil, files: [VariableFile] = [], implicitFile: VariableFile? = nil) {
    self.rules = rules
    self.files = files
    self.implicitFile = implicitFile
  }
}
