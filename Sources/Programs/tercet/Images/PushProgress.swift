import Quantities
import Synchronization

/// Shows how much of an image each node has got. The lock guards the display.
final class PushProgress: Sendable {
  private let image: String
  private let state: Mutex<(display: ProgressDisplay, texts: [String: String], sent: [String: Int64])>
  /// A terminal is redrawn for each percent; elsewhere each change is a line.
  private let step: Int64 = Terminal.standardOutput.isTerminal ? 1 : 25

  init(_ image: String, isSilent: Bool) {
    self.image = image
    state = Mutex((ProgressDisplay(isSilent: isSilent), [:], [:]))
  }

  func add(_ bytes: Int, of total: Int64, on node: String) {
    let sent = state.withLock {
      $0.sent[node, default: 0] += Int64(bytes)
      return $0.sent[node, default: 0]
    }
    let percent = sent * 100 / max(total, 1) / step * step
    show(percent >= 100 ? "loading" : "sending, \(percent)% of \(SizeText(bytes: total))", on: node)
  }

  func sent(to node: String) -> Int64 { state.withLock { $0.sent[node] ?? 0 } }

  func show(_ text: String, on node: String) {
    state.withLock { state in
      guard state.texts.updateValue(text, forKey: node) != text else { return }
      state.display.show(
        state.texts.sorted { $0.key < $1.key }.map {
          .init(name: "\(image) to \($0.key)", text: $0.value)
        })
    }
  }
}
