import Timing

/// The orders that one process of a manager has taken up. The daemon and the simulator ask it what to start.
public struct CertificateOrders: Sendable {
  public struct Work: Hashable, Sendable {
    public let certificate: CertificateState
    public let order: UInt64
    /// An earlier process may have placed the order. It is reported as failed: placed again at each start, it would
    /// escape the back-off.
    public let isInterrupted: Bool
  }

  public static let interruption = "the manager restarted during the order"

  private let node: String
  private var startIndex: UInt64?
  private var taken: [UInt64] = []

  public init(node: String) { self.node = node }

  /// The node's orders that no earlier call returned.
  ///
  /// - Parameter state: has caught up with the cluster since the process started.
  public mutating func take(from state: State) -> [Work] {
    let start = startIndex ?? state.appliedIndex
    let known = taken
    let own = state.certificates.values.compactMap { certificate -> Work? in
      guard let order = certificate.order, order.node == node else { return nil }
      return Work(certificate: certificate, order: order.id, isInterrupted: order.id <= start)
    }
    startIndex = start
    taken = own.map(\.order)
    return own.filter { !known.contains($0.order) }
  }
}
