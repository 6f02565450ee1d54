import Cluster

/// Shows progress: redrawn in place on a terminal, otherwise one line for each change.
struct ProgressDisplay {
  /// The name and the state of a watched resource.
  struct Item: Hashable {
    let name: String
    let text: String

    init(name: String, text: String) {
      self.name = name.escapingControls
      self.text = text.escapingControls
    }
  }

  private let terminal: Terminal
  private let isSilent: Bool
  private var shown: [Item] = []

  /// - Parameter isSilent: show nothing, as JSON follows at the end.
  init(_ terminal: Terminal = .standardOutput, isSilent: Bool) {
    self.terminal = terminal
    self.isSilent = isSilent
  }

  mutating func show(_ items: [Item]) {
    guard !isSilent, items != shown else { return }
    terminal.writeUnescaped(text(for: items))
    shown = items
  }

  /// The output that updates the display to `items`.
  func text(for items: [Item]) -> String {
    terminal.isTerminal ? redrawn(items) : changes(to: items)
  }

  private func redrawn(_ items: [Item]) -> String {
    let up = shown.isEmpty ? "" : "\u{1b}[\(lines(shown).count)A"
    return up + "\u{1b}[J" + lines(items).map { $0 + "\n" }.joined()
  }

  private func changes(to items: [Item]) -> String {
    let known = Set(shown)
    return items.filter { !known.contains($0) }.map { "\($0.name): \($0.text)\n" }.joined()
  }

  /// Clipped to the terminal's size: wrapped or scrolled lines would break the cursor movement.
  private func lines(_ items: [Item]) -> [String] {
    let width = items.map(\.name.count).max() ?? 0
    let lines = items.map { $0.name + String(repeating: " ", count: width - $0.name.count + 2) + $0.text }
    let room = max(1, terminal.rows - 2)
    let kept = lines.count <= room ? lines : lines.prefix(room) + ["… and \(lines.count - room) more"]
    return kept.map { String($0.prefix(terminal.columns - 1)) }
  }
}
