import Cluster
import StackFile

// The only ways in which `plan` and `deploy` print a warning, so that each has a `DeployWarning.Kind`.

extension StandardError {
  /// Equal warnings are printed once.
  static func warn(_ warnings: [DeployWarning]) { warn(ofManager: warnings.map(\.text)) }

  static func warn(_ kind: DeployWarning.Kind, _ text: String) { warn([DeployWarning(kind, text)]) }

  static func warn(_ diagnostics: [Diagnostic]) { for text in diagnostics.lines { line(text) } }

  /// A manager has given these warnings their kinds, and sends only the texts.
  static func warn(ofManager texts: [String]) {
    var printed: Set<String> = []
    for text in texts where printed.insert(text).inserted { line("tercet: warning: \(text)") }
  }
}
