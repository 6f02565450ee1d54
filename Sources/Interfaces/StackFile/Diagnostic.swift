public import Cluster

/// An error or warning about a stack file, with its position and remedy.
public struct Diagnostic: Hashable, Sendable, CustomStringConvertible {
  public enum Severity: String, Hashable, Sendable {
    /// The file cannot be deployed.
    case error
    /// The file can be deployed, but a setting has no effect or an unexpected one.
    case warning
  }

  public var severity: Severity
  public var fileName: String
  /// The line, from 1.
  public var line: Int
  /// The column, from 1, counted in Unicode scalars.
  public var column: Int
  /// The key path, such as `services.web.ports[0]`; empty for the whole file.
  public var path: String
  /// The problem. It never contains an environment variable's value or a password.
  public var message: String
  /// How to fix the problem, if known.
  public var remedy: String?
  /// Why a warning is harmless; nil for an error.
  public internal(set) var kind: DeployWarning.Kind?
  /// The name of the variable that a warning of the kind `unsetVariable` is about.
  var variable: String?

  public init(
    severity: Severity, fileName: String, line: Int, column: Int, path: String, message: String,
    remedy: String? = nil
  ) {
    self.severity = severity
    self.fileName = fileName
    self.line = line
    self.column = column
    self.path = path
    self.message = message
    self.remedy = remedy
  }

  var position: String { "\(fileName):\(line):\(column)" }

  /// One line in compiler format: `shop.yml:7:5: error: services.web.replcas: unknown key; …`.
  public var description: String {
    let place = "\(position): \(severity.rawValue): "
    return place + (path.isEmpty ? "" : "\(path): ") + message + (remedy.map { "; \($0)" } ?? "")
  }
}

/// A stack file cannot be deployed. Holds all of its errors and warnings, in line order.
public struct StackFileError: Error, Hashable, Sendable, CustomStringConvertible {
  public var diagnostics: [Diagnostic]

  public init(diagnostics: [Diagnostic]) { self.diagnostics = diagnostics }

  public var description: String { diagnostics.lines.joined(separator: "\n") }
}
