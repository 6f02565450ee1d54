internal import Cluster

extension [Diagnostic] {
  /// The text to print. Equal warnings share the line of the first, which names all their places.
  public var lines: [String] {
    var groups: [[Diagnostic]] = []
    var positions: [Diagnostic.Wording: Int] = [:]
    for diagnostic in self {
      if let wording = diagnostic.wording, let position = positions[wording] {
        groups[position].append(diagnostic)
      } else {
        if let wording = diagnostic.wording { positions[wording] = groups.count }
        groups.append([diagnostic])
      }
    }
    return groups.map(\.line)
  }

  private var line: String {
    let first = self[0]
    guard count > 1 else { return first.description }
    guard contains(where: { $0.variable != first.variable }) else {
      let others = dropFirst().map { $0.path.isEmpty ? $0.position : "\($0.path) (\($0.position))" }
      return "\(first.description); the same applies to \(others.joined(separator: ", "))"
    }
    let variables = Dictionary(grouping: self) { $0.variable ?? "" }.sorted { $0.key < $1.key }
    let names = variables.map { "`\($0.key)` (\($0.value.map(\.position).joined(separator: ", ")))" }
    return "\(first.position): warning: \(names.count) variables are not set: "
      + "\(names.joined(separator: ", ")); set them, or give them defaults"
  }
}

extension Diagnostic {
  /// The part that equal warnings have in common.
  fileprivate enum Wording: Hashable {
    case unsetVariable
    case text(message: String, remedy: String?)
  }

  /// The wording, or nil for an error, because each error needs an edit of its own.
  fileprivate var wording: Wording? {
    guard severity == .warning else { return nil }
    return kind == .unsetVariable && variable != nil
      ? .unsetVariable : .text(message: message, remedy: remedy)
  }
}
