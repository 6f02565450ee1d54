public import Cluster
import WireFormat

/// The reasons for which a manager keeps any intent out of the log.
enum ProposalLimits {
  /// Why the feature level does not allow an intent yet; nil if it does. Below the minimum every intent waits.
  static func refusal(of intent: Intent, at level: FeatureLevel) -> String? {
    guard intent.understoodFrom > max(level, .minimum) else { return nil }
    return
      "\(intent.summary): not before all managers are heard and understand feature level "
      + "\(intent.understoodFrom.rawValue); `tercet status` shows which managers it waits for"
  }

  /// Why an intent is too large; nil if it is not.
  ///
  /// - Parameter bytes: the size of its encoded proposal.
  static func refusal(of intent: Intent, bytes: Int, limit: Int) -> String? {
    guard bytes > limit else { return nil }
    guard case .deploy(let stack) = intent else {
      return "it takes \(bytes) bytes; an intent has at most \(limit)"
    }
    return "stack \(stack.name) takes \(bytes) bytes, and a deploy may have at most \(limit); "
      + "split the stack, or move large values from `environment` and labels into configs"
  }
}

extension ClusterView {
  /// Why this manager would not propose a deploy; nil if it would.
  public func refusal(toPropose stack: Stack, origin: String) -> String? {
    ProposalLimits.refusal(of: .deploy(stack), at: state.featureLevel)
      ?? sizeRefusal(of: stack, origin: origin)
  }

  /// Why a deploy is too large for the log; nil if it is not.
  public func sizeRefusal(of stack: Stack, origin: String) -> String? {
    let intent = Intent.deploy(stack)
    let proposal = Proposal(
      request: RequestID(high: .max, low: .max), origin: origin, wallClockMilliseconds: wallClockMilliseconds,
      intent: intent)
    return ProposalLimits.refusal(of: intent, bytes: proposal.encoded().count, limit: maximumCommandBytes)
  }
}
