public import WireFormat

/// An operator's request about a stack's ingress, or a decision of the leader.
public enum IngressChange: Hashable, Sendable {
  /// The request. The leader decides, because only it knows whether the node is fit.
  case move(to: String)
  case decline(reason: String)
  /// Names the next holder, unless the generation has changed meanwhile.
  case assign(String, after: UInt64, reason: String, handover: IngressState.Handover?)
  /// New visitors no longer reach the former holder.
  case rerouted(generation: UInt64)
  case endHandover(generation: UInt64)
  /// No other machine has this one of `IngressState.unprobedAddresses`.
  case probed(address: String)
  /// The holder has been fit for long enough to end the damping.
  case steady(generation: UInt64)

  var isRequest: Bool { if case .move = self { true } else { false } }

  var summary: String {
    switch self {
    case .move(let node): "move to \(node)"
    case .decline(let reason): "not moved: \(reason)"
    case .assign(let node, _, let reason, _): "on \(node)" + (reason.isEmpty ? "" : "; \(reason)")
    case .rerouted: "visitors have followed"
    case .endHandover: "handover ended"
    case .probed(let address): "no other machine has \(address)"
    case .steady: "steady again"
    }
  }
}

/// The payload of `Intent.ingress`.
struct IngressIntent: WireRecord {
  static let blank = Self(stack: "", change: .blank)

  var stack: String
  var change: IngressChange

  mutating func describe(to coder: inout WireCoder) {
    let name = coder.value(1, Optional(stack))
    coder.require(name != nil, "an ingress change without its stack")
    stack = name ?? ""
    change.describe(to: &coder)
  }
}

extension IngressChange: WireRecord {
  public static let blank = move(to: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "an ingress change") {
      $0.add(2, Self.move) { if case .move(let node) = $0 { node } else { nil } }
      $0.add(3, Self.decline) { if case .decline(let reason) = $0 { reason } else { nil } }
      $0.add(4, Self.endHandover) { if case .endHandover(let generation) = $0 { generation } else { nil } }
      $0.add(8, Self.probed) { if case .probed(let address) = $0 { address } else { nil } }
      $0.add(6, Self.rerouted) { if case .rerouted(let generation) = $0 { generation } else { nil } }
      $0.add(7, Self.steady) { if case .steady(let generation) = $0 { generation } else { nil } }
      $0.add(5, at: 1, 2, 3, 4, Self.assign) {
        if case .assign(let node, let generation, let reason, let handover) = $0 {
          (node, generation, reason, handover)
        } else {
          nil
        }
      }
    }
  }
}
