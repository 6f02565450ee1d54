internal import Cluster

/// The context for parsing one file: its surroundings and the diagnostics so far. It is a class because all
/// elements append to the same list; it never leaves `StackFile.parse`.
final class Reading {
  let fileName: String
  let surroundings: StackFile.Surroundings
  /// The file's position among the files that are merged, from 0.
  let fileIndex: Int
  /// These three properties are shared by all files of the stack.
  let use: VariableUse
  let references: ExpansionBudget
  let secrets: ExpansionBudget
  private let list: DiagnosticList

  /// - Parameter previous: the reading of the file that this one overrides. They share their diagnostics.
  init(
    fileName: String, surroundings: StackFile.Surroundings, use: VariableUse = VariableUse(rules: .swarm),
    after previous: Reading? = nil
  ) {
    self.use = use
    self.fileName = fileName
    self.surroundings = surroundings
    fileIndex = previous.map { $0.fileIndex + 1 } ?? 0
    list = previous?.list ?? DiagnosticList()
    references = previous?.references ?? .references()
    secrets = previous?.secrets ?? .secrets()
  }

  /// The diagnostics of all files, sorted by file, line and column.
  var sortedDiagnostics: [Diagnostic] {
    list.entries.sorted {
      ($0.file, $0.diagnostic.line, $0.diagnostic.column) < (
        $1.file, $1.diagnostic.line, $1.diagnostic.column
      )
    }.map(\.diagnostic)
  }

  var hasErrors: Bool { list.hasErrors }

  /// Whether the files are refused, and further diagnostics are dropped.
  var isAbandoned: Bool { list.isClosed }

  /// Drops the diagnostics that would only follow from the last error.
  func abandon() { list.isClosed = true }

  enum Verdict {
    /// The value cannot be read.
    case error
    /// The value can be read, but would give a wrong result, lose data or expose something.
    case refusal
    case warning(DeployWarning.Kind, variable: String? = nil)
  }

  func report(_ verdict: Verdict, line: Int, column: Int, path: String, _ message: String, remedy: String?) {
    var diagnostic = Diagnostic(
      severity: .error, fileName: fileName, line: line, column: column, path: path, message: message,
      remedy: remedy)
    switch verdict {
    case .error: list.hasErrors = true
    case .refusal: list.hasErrors = list.hasErrors || !surroundings.returnsRefusals
    case .warning(let kind, let variable):
      diagnostic.severity = .warning
      diagnostic.kind = kind
      diagnostic.variable = variable
    }
    list.add(diagnostic, file: fileIndex)
  }
}

private final class DiagnosticList {
  /// Applies to errors and warnings separately: a flood of warnings must not hide an error.
  private static let maximum = 200

  /// A node that many aliases refer to is reported once.
  private struct Place: Hashable {
    let file: Int
    let line: Int
    let column: Int
    let message: String
  }

  private(set) var entries: [(file: Int, diagnostic: Diagnostic)] = []
  private var places: Set<Place> = []
  private var counts: [Diagnostic.Severity: Int] = [:]

  var isClosed = false

  var hasErrors = false

  func add(_ diagnostic: Diagnostic, file: Int) {
    guard !isClosed else { return }
    var diagnostic = diagnostic
    diagnostic.message = diagnostic.message.abbreviated(toBytes: 2_000)
    let count = counts[diagnostic.severity] ?? 0
    let place = Place(
      file: file, line: diagnostic.line, column: diagnostic.column, message: diagnostic.message)
    guard count <= Self.maximum, places.insert(place).inserted else { return }
    counts[diagnostic.severity] = count + 1
    if count == Self.maximum {
      isClosed = diagnostic.severity == .error
      hasErrors = hasErrors || isClosed
      diagnostic.variable = nil
      diagnostic.path = ""
      diagnostic.remedy = nil
      diagnostic.message = "there are more than \(Self.maximum) \(diagnostic.severity.rawValue)s"
    }
    entries.append((file, diagnostic))
  }
}
