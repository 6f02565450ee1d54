public import WireFormat

extension JobRun {
  /// Why a run waits, or did not succeed. A literal is `other`, on which nothing depends.
  public enum Reason: Hashable, Sendable, CustomStringConvertible, ExpressibleByStringInterpolation {
    case unstated
    /// It made way for an event's run, which is no failure.
    case replacedByEvent
    /// A `tercet.after-update` that is not due yet, which is no problem.
    case awaitsRollout
    /// With the scheduler's explanation.
    case unplaceable(String)
    /// An earlier run's tasks are being stopped.
    case stopping(run: Int?)
    case other(FailureText)

    public init(stringLiteral text: String) { self = text.isEmpty ? .unstated : .other(FailureText(text)) }
    public init(stringInterpolation: FailureText.StringInterpolation) {
      self.init(stringLiteral: FailureText(stringInterpolation: stringInterpolation).encoded)
    }

    public var description: String { stored.encoded }
    public var isUnplaceable: Bool { if case .unplaceable = self { true } else { false } }
  }
}

// These words are the released encoding. Other words for operators belong into `description`.
extension JobRun.Reason: WireRepresentable {
  public var stored: FailureText {
    switch self {
    case .unstated: ""
    case .replacedByEvent: "the run for a newer event replaced it"
    case .awaitsRollout: "it waits until the new version is rolled out"
    case .unplaceable(let cause): "no node can run it: \(cause)"
    case .stopping(let run?): "run \(run) is being stopped"
    case .stopping(nil): "an earlier task is being stopped"
    case .other(let text): text
    }
  }

  public static func restoring(_ stored: FailureText) -> Self {
    guard !stored.isEmpty else { return .unstated }
    let text = stored.encoded
    let cause = String(
      decoding: text.utf8.dropFirst(unplaceable("").stored.encoded.utf8.count), as: UTF8.self)
    let run = Int(text.dropFirst("run ".count).prefix(while: \.isNumber))
    let known: [Self] = [.replacedByEvent, .awaitsRollout, .unplaceable(cause), .stopping(run: run)]
    return known.first { $0.stored == stored } ?? .other(stored)
  }
}
