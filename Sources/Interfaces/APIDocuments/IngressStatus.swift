/// A stack's ingress. Property names are the JSON keys.
public struct IngressStatus: Hashable, Codable, Sendable {
  public var stack: String
  /// With prefix lengths.
  public var addresses: [String]
  /// The node that the log names; missing until one qualifies.
  public var holder: String?
  /// Rises with each change of holder.
  public var generation: UInt64
  /// The holder was seen to have all addresses.
  public var held = false
  /// True if `held` is false only because the answering manager does not hear the holder; otherwise missing.
  public var holderUnheard: Bool?
  /// The former holder, while it finishes its connections.
  public var handoverFrom: String?
  /// For people: the job or the delay that has to pass before visitors no longer reach the former holder.
  public var handoverAwaits: String?
  /// For people: why that job does not succeed.
  public var handoverFailure: String?
  /// The log entry that started the failed attempt; missing if the failure is not an attempt's.
  public var handoverFailureIndex: UInt64?
  /// The time until the rate limit allows a planned move; missing if it does now.
  public var rateLimitedSeconds: Int?
  /// The node that an operator has asked for, until the leader has decided.
  public var requestedHolder: String?
  /// The nodes that serve the stack's published ports, sorted by name.
  public var nodes: [Node] = []
  /// The addresses for which another machine answers; missing if there are none.
  public var conflicts: [Conflict]?

  package init(stack: String, addresses: [String], holder: String?, generation: UInt64) {
    self.stack = stack
    self.addresses = addresses
    self.holder = holder
    self.generation = generation
  }

  public struct Node: Hashable, Codable, Sendable {
    public var name: String
    /// For people: why it is not fit to hold the ingress. Missing if it is.
    public var obstacle: String?

    package init(name: String, obstacle: String?) {
      self.name = name
      self.obstacle = obstacle
    }
  }

  public struct Conflict: Hashable, Codable, Sendable {
    /// Without its prefix length.
    public var address: String
    /// The other machine's.
    public var hardwareAddress: String

    package init(address: String, hardwareAddress: String) {
      self.address = address
      self.hardwareAddress = hardwareAddress
    }

    public var summary: String { "\(address) is in use by another machine, \(hardwareAddress)" }
  }

  public var fitNodes: [String] { nodes.filter { $0.obstacle == nil }.map(\.name) }

  /// Such as `a is drained; b cannot hold it: there is no interface eth1`.
  public var obstacles: String {
    guard !nodes.isEmpty else {
      return "no node fits the constraints and has HAProxy, or runs containers for ports in host mode"
    }
    let unfit = nodes.compactMap { node in node.obstacle.map { "\(node.name) \($0)" } }
    let delays = [rateLimit, handoverFailure].compactMap(\.self)
    return ((conflicts ?? []).map(\.summary) + unfit + delays).joined(separator: "; ")
  }

  /// Says when the next planned move can be; nil if it can be now.
  public var rateLimit: String? {
    rateLimitedSeconds.map { "the rate limit allows the next planned move in \($0) s" }
  }

  public var summary: String {
    guard let holder else { return "no holder" }
    if holderUnheard == true { return "assigned to \(holder), which is not heard" }
    guard held else { return "not yet on \(holder)" }
    guard let former = handoverFrom else { return "on \(holder)" }
    return "on \(holder), \(former) "
      + (handoverAwaits.map { "serves and waits for \($0)" } ?? "finishes its connections")
  }
}
