public import WireFormat

/// Why `State.apply` has refused an intent. The history and the request ledger store it.
///
/// A new refusal gets a `Code`. Only the code and its values are stored, so its wording can change in any version. It
/// needs a feature level, like every new rule of `apply`, and earlier programs could not read it in a snapshot.
public enum RefusalReason: Hashable, Sendable {
  /// A released refusal. Its words are part of the state: a release's log replays to that release's snapshot only while
  /// they stay.
  case text(String)
  case coded(Code)

  /// A refusal's kind, with the values that its message shows. Every operator can read them, so they hold no secret.
  public enum Code: Hashable, Sendable {
    /// A worker would move to an address at which no other machine reaches it.
    case unroutableAddress(worker: String, address: String)
    /// Several replicas would each see their own node's copy of a named volume.
    case replicasWouldSplit(service: ServiceName, volume: String)
    /// A volume that is to be forgotten is still needed.
    case volumeInUse(volume: String, user: String)
    case sharing(SharingRefusal)
  }
}

extension RefusalReason: CustomStringConvertible {
  public var description: String {
    switch self {
    case .text(let text): text
    case .coded(.unroutableAddress(let worker, let address)):
      "worker \(worker) cannot move to \(address), which other nodes cannot reach; connect to the managers directly, "
        + "from an address such as 10.0.1.21"
    case .coded(.replicasWouldSplit(let service, let volume)):
      "the replicas of \(service) would see different files in volume \(volume), because each node has its own copy. "
        + "Keep one replica, or choose in the stack file: the same files on every node, with "
        + "`x-shared: {database: NAME}` on the volume; one node for all, with a constraint such as "
        + "`node.hostname == NAME`; or a copy on each node, with `x-disposable: true` on the volume, the deploy label "
        + "`\(Service.movableLabel)=true`, or `{{.Task.Slot}}` in the volume's name"
    case .coded(.volumeInUse(let volume, let user)): "volume \(volume) is needed by \(user)"
    case .coded(.sharing(let refusal)): refusal.description
    }
  }
}

extension RefusalReason.Code: WireRecord {
  public static let blank = unroutableAddress(worker: "", address: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a refusal's code") {
      $0.add(1, at: 1, 2, Self.unroutableAddress) {
        if case .unroutableAddress(let worker, let address) = $0 { (worker, address) } else { nil }
      }
      $0.add(2, at: 1, 2, Self.replicasWouldSplit) {
        if case .replicasWouldSplit(let service, let volume) = $0 { (service, volume) } else { nil }
      }
      $0.add(3, at: 1, 2, Self.volumeInUse) {
        if case .volumeInUse(let volume, let user) = $0 { (volume, user) } else { nil }
      }
      $0.add(4, Self.sharing) { if case .sharing(let refusal) = $0 { refusal } else { nil } }
    }
  }
}
