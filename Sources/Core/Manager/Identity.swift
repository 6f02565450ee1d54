import Cluster
public import Raft
public import WireFormat

/// The disk handshake between managers, which keeps one with a replaced disk from being mistaken for the
/// original. The link identifies the disk that a frame comes from.
public struct Identity: Hashable, Sendable {
  /// Whether the sender's disk is known to belong to the cluster.
  public var isAdmitted: Bool
  /// The disk that the sender has recorded for the receiver. Once admitted, the sender accepts no other.
  public var known: Incarnation?
  public var wantsAnswer: Bool
  /// The sender's cluster has excluded the receiver in a recovery from a lost majority.
  public var isExclusion: Bool
  /// The receiver's latest report that the sender has; set in reply to an older one.
  package var lastReport: LastReport?

  package struct LastReport: Hashable, Sendable {
    package var process: UInt64
    package var sequence: UInt64

    package init(process: UInt64, sequence: UInt64) {
      self.process = process
      self.sequence = sequence
    }
  }

  public init(isAdmitted: Bool, known: Incarnation?, wantsAnswer: Bool, isExclusion: Bool = false) {
    self.isAdmitted = isAdmitted
    self.known = known
    self.wantsAnswer = wantsAnswer
    self.isExclusion = isExclusion
  }
}

extension Identity: WireRecord {
  public static let blank = Self(isAdmitted: false, known: nil, wantsAnswer: false)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &isAdmitted)
    coder.field(2, &known)
    coder.field(3, &wantsAnswer)
    coder.field(4, &isExclusion)
    let numbers = coder.value(5, lastReport.map { [$0.process, $0.sequence] } ?? [])
    coder.require(numbers.isEmpty || numbers.count == 2, "a report's process and sequence")
    if numbers.count == 2 { lastReport = LastReport(process: numbers[0], sequence: numbers[1]) }
    coder.skipUnknownFields()
  }
}

/// This process's knowledge of the other managers' disks. The durable part is Raft's `Admission`.
struct Acquaintances: Sendable {
  /// The accepted disk from which each manager was last heard.
  var disks = Admission()
  /// While this manager's disk is not admitted: the managers that accept it, with their disks.
  var consents = Admission()
  /// Admitted managers that do not know this disk.
  var unaware: [NodeID] = []
  /// Managers that were heard from a disk other than their recorded one.
  var unrecognized = SortedMap<NodeID, UnrecognizedManager>()
  /// Managers that have introduced themselves and are not in the local log yet.
  var introduced = SortedMap<NodeID, Introduced>()
  /// Other unknown managers, with the last logged reason for ignoring them.
  var ignored = SortedMap<NodeID, String>()
  var nextIntroduction = Instant.origin
  /// Why this manager is quarantined: its disk was replaced, or it was excluded.
  var refusal: String?
  var nextHandshake = Instant.origin

  struct Introduced: Hashable, Sendable {
    var member: ManagerMember
    var disk: Incarnation
  }

  struct UnrecognizedManager: Hashable, Sendable {
    var disk: Incarnation
    var lastHeard: Instant
  }
}
