/// Everything that can happen to a Raft node.
public enum Input: Hashable, Sendable {
  /// Time has passed; due at `Raft.nextDeadline`, harmless at any other moment.
  case timer
  /// A message from the member it names as its sender. The caller has authenticated that member.
  case message(Message)
  /// Commands to append, in order, as one batch. Answered by `Effect.appended` or `.refused`.
  case propose(token: UInt64, commands: [[UInt8]])
  /// Changes who votes and who only replicates. Answered by `Effect.appended` or `.refused`; the change is
  /// complete once `Raft.membership` is no longer joint and its entry is committed. With
  /// `Admission.recognizesReverts`, a change that adds a member is answered after a round trip to a quorum.
  case changeMembers(token: UInt64, voters: [NodeID], learners: [NodeID])
  /// A linearizable read (ReadIndex, Raft thesis 6.4). Answered by `Effect.readReady` or `.refused`.
  /// The token is the caller's, unique within the process.
  case read(token: UInt64)
  /// Hands leadership to a voter; with nil, to the other voter that has most of the log (thesis 3.10).
  ///
  /// It has no answer. It is ignored by a node that does not lead, while another transfer is under way, and if
  /// the target is this node, is not a voter or is reverted. With nil it is ignored if no other voter qualifies.
  /// `Raft.isTransferring` shows that a transfer is under way, and `Effect.leadership` that it has succeeded.
  /// The leader gives up if the target takes longer than the longest election timeout to catch up or to win.
  case transfer(to: NodeID?)
  /// All writes up to and including this one are durable.
  case stored(WriteID)
  /// A write failed: what is on disk is unknown, so the node halts.
  case writeFailed(WriteID, reason: String)
  /// The state machine's state after the entry at `index`, which it has applied: the log before it can go.
  /// It is ignored if `index` is not applied yet, or not after `Raft.snapshotPosition`. A joiner stores no
  /// snapshot from before the first membership in its log, and keeps the entries until its next snapshot.
  case snapshot(index: Index, state: [UInt8])
  /// This node's disk belongs to the cluster, which knows these others. From now on it votes and may be elected.
  case admit(Admission)
  /// The connection to a member broke: what was in flight to it may be lost.
  case unreachable(NodeID)
}

/// The actions that a Raft node asks its host to carry out, at once and in order. The core holds back a
/// message until the write that it depends on is durable, so the host need not order sends after writes.
public enum Effect: Hashable, Sendable {
  case write(Write)
  case send(Message)
  /// Committed entries, consecutive, each handed out once, to be applied before the next step.
  case apply([Entry])
  /// Replaces the state machine's state: a snapshot came from the leader, or was on disk.
  case restore(Snapshot)
  /// The batch is in this node's log (not yet committed) from index `first`, in `term`.
  case appended(token: UInt64, first: Index, count: Int, term: Term)
  case refused(token: UInt64, Refusal)
  /// Once the state machine has applied up to `index`, its answer to the read is linearizable.
  case readReady(token: UInt64, index: Index)
  /// The role, the term or the known leader changed.
  case leadership(Leadership)
  /// The node has stopped for good and answers nothing more.
  case halted(reason: String)
}

/// Who leads, as far as this node knows.
public struct Leadership: Hashable, Sendable {
  public var term: Term
  public var leader: NodeID?
  public var isLeader: Bool

  public init(term: Term, leader: NodeID?, isLeader: Bool) {
    self.term = term
    self.leader = leader
    self.isLeader = isLeader
  }
}

/// Why a request was not taken. It changed nothing; the caller may try again.
public enum Refusal: Hashable, Sendable {
  /// This node does not lead; the leader is named if known.
  case notLeader(leader: NodeID?)
  /// Leadership is being handed over.
  case transferring
  /// Too much is uncommitted already (`Settings.maximumUncommittedBytes`).
  case overloaded
  /// A command is longer than `Settings.maximumCommandBytes`; nothing of its batch was taken.
  case tooLarge
  /// An earlier change of the membership is not complete, or the leader is so new that it cannot know.
  case changeUnderWay
  /// A membership without voters, or with a member that is both voter and learner.
  case impossibleMembership
  /// The leader lost its leadership before it could confirm the read, or the addition of a member.
  case leadershipLost
  /// The node has halted.
  case halted
}

// Seen from another module, `Raft` names the type and not this module. These names let a caller that has an
// `Input` and an `Effect` of its own write `Raft.Input` and `Raft.Effect`.
public typealias RaftInput = Input
public typealias RaftEffect = Effect

extension Raft {
  public typealias Input = RaftInput
  public typealias Effect = RaftEffect
}
