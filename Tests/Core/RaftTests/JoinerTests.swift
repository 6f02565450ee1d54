import Raft
import Simulation
import Testing

/// The first membership is in no entry, so a joiner knows none until it has the entry that adds it.
@Suite("A member that joins with an empty membership")
struct JoinerTests {
  /// Node 1 leads, has committed entries 1 to 6, and has just added node 4 as a learner in entry 7.
  private func joining() throws -> RaftCluster {
    let settings = try Settings(maximumAppendBytes: 1, entriesKeptAfterSnapshot: 0)
    var cluster = RaftCluster(3, nonMembers: 1, settings: settings)
    cluster.elect(1)
    for byte: UInt8 in 1...5 { cluster.propose(byte, at: 1) }
    cluster.settle()
    cluster.step(1, .changeMembers(token: 0, voters: [1, 2, 3], learners: [4]))
    return cluster
  }

  @Test("it keeps its log instead of storing a snapshot without voters, and stores a later one")
  func earlySnapshot() throws {
    var cluster = try joining()
    cluster.settle(where: withholding(7))
    #expect(cluster[4].appliedIndex == 6 && cluster[4].membership.voters.isEmpty)
    cluster.step(4, .snapshot(index: 6, state: cluster.nodes[3].machine.bytes))
    cluster.sync(4)
    // A host that snapshots whenever the log has grown past this position must not be asked again at once.
    #expect(cluster[4].snapshotPosition == at(6, 1))
    #expect(cluster.disk(4).durable.snapshot.position == .zero)
    #expect(cluster.disk(4).durable.entries.count == 6)

    cluster.restart(4)
    cluster.pass(.seconds(1))
    #expect(cluster.nodes[3].machine == cluster.nodes[0].machine)
    cluster.step(4, .snapshot(index: 7, state: cluster.nodes[3].machine.bytes))
    cluster.sync(4)
    #expect(cluster.disk(4).durable.snapshot.membership == Membership(voters: [1, 2, 3], learners: [4]))
    #expect(cluster.disk(4).durable.entries.isEmpty && cluster.violation == nil)
  }

  @Test("a founder keeps its voters when it installs a snapshot that an earlier release stored without any")
  func releasedSnapshot() {
    let founders = Membership(voters: [1, 2, 3])
    var raft = Raft(id: 3, settings: .standard, restored: .fresh(founders), seed: 1, at: .origin)
    var effects: [Effect] = []
    raft.start(into: &effects)
    let chunk = Message.SnapshotChunk(
      position: at(6, 1), membership: Membership(voters: []), offset: 0, total: 1, bytes: [9])
    let message = Message(from: 4, to: 3, term: 2, body: .snapshotChunk(chunk))
    raft.step(.message(message), at: .origin, into: &effects)
    #expect(raft.membership == founders)
    #expect(effects.contains(.restore(Snapshot(position: at(6, 1), membership: founders, state: [9]))))
  }

  @Test("its answer names no voters, and does not end a reverted voter's wait for them")
  func answersRevertedVoter() throws {
    let settings = try Settings(maximumAppendBytes: 1)
    var cluster = RaftCluster(3, nonMembers: 1, settings: settings, recognizesReverts: true)
    cluster.elect(1)
    let saved = cluster.save(1)
    cluster.propose(1, at: 1)
    cluster.settle()
    cluster.step(1, .changeMembers(token: 0, voters: [1, 2, 3], learners: [4]))
    cluster.settle(where: withholding(3))
    cluster.revertDisk(to: saved)
    cluster.start(1)
    // Node 1 learns of its revert from the first question, and node 4 from the reply.
    for token: UInt64 in 1...2 {
      cluster.step(4, .read(token: token))
      cluster.now = cluster[4].nextDeadline
      cluster.step(4, .timer)
      for slot in cluster.network.indices { cluster.network[slot].body = .standing(wantsAnswer: true) }
      cluster.settle { $0.isBetween(1, 4) }
    }
    #expect(cluster[1].revert(of: 1) == .awaitsAnswers(from: [2, 3]))
  }

  @Test("reverted to a store without voters, it does not vote again before all voters have answered")
  func revertedJoiner() throws {
    let settings = try Settings(maximumAppendBytes: 1)
    var cluster = RaftCluster(3, nonMembers: 1, settings: settings, recognizesReverts: true)
    cluster.elect(1)
    cluster.step(1, .changeMembers(token: 0, voters: [1, 2, 3, 4], learners: []))
    // The voters confirm the leader, and get no entry.
    cluster.settle {
      $0.concerns(4) ? $0.isBetween(1, 4) && withholding(2)($0) : $0.append?.entries.first == nil
    }
    let saved = cluster.save(4)
    cluster.pass(.milliseconds(250)) { $0.isBetween(1, 4) }
    #expect(saved.node.disk.durable.membership.voters.isEmpty && cluster[4].membership.isVoter(4))

    cluster.revertDisk(to: saved)
    cluster.start(4)
    cluster.pass(.milliseconds(500)) { $0.isBetween(1, 4) }
    #expect(cluster[4].revert(of: 4) == .awaitsAnswers(from: [2, 3]))

    // The change was not committed, so the next leader may lack it.
    cluster.pass(.seconds(3))
    let leader = try #require(cluster.leader)
    cluster.step(leader, .changeMembers(token: 0, voters: [1, 2, 3, 4], learners: []))
    cluster.pass(.seconds(3))
    #expect(cluster[4].revert(of: 4) == nil && cluster[4].isCurrent && cluster.violation == nil)
  }

  @Test("a leader that resumes from a snapshot of its memory gives it no second history")
  func resumedLeader() {
    var cluster = RaftCluster(3, nonMembers: 1, recognizesReverts: true)
    cluster.elect(1)
    cluster.pass(.seconds(1))
    let saved = cluster.save(1)
    cluster.propose(1, at: 1)
    cluster.pass(.milliseconds(300))
    cluster.resume(from: saved)
    _ = cluster.takeAnswers()
    cluster.propose(2, at: 1)
    cluster.step(1, .changeMembers(token: 7, voters: [1, 2, 3], learners: [4]))
    cluster.settle { $0.isBetween(1, 4) }
    #expect(cluster[4].lastPosition == .zero && !cluster[1].isMembershipSettled)

    cluster.pass(.seconds(3))
    #expect(cluster.takeAnswers().contains(.refused(token: 7, .leadershipLost)))
    #expect(cluster[4].lastPosition == .zero && cluster.violation == nil)
  }

  @Test("it is added once a quorum has confirmed the leader, and no other change overtakes that")
  func confirmedAddition() {
    var cluster = RaftCluster(3, nonMembers: 1, recognizesReverts: true)
    cluster.elect(1)
    _ = cluster.takeAnswers()
    cluster.step(1, .changeMembers(token: 1, voters: [1, 2, 3], learners: [4]))
    cluster.step(1, .changeMembers(token: 2, voters: [1, 2], learners: []))
    #expect(cluster.takeAnswers() == [.refused(token: 2, .changeUnderWay)])
    cluster.settle()
    #expect(cluster.takeAnswers().contains(.appended(token: 1, first: 2, count: 1, term: 1)))
    #expect(cluster[1].isMembershipSettled && cluster[4].membership.learners == [4])
  }

  /// Loses the entries from `index` on that are sent to node 4.
  private func withholding(_ index: Index) -> (Message) -> Bool {
    { $0.to != 4 || ($0.append?.entries.last?.index ?? 0) < index }
  }
}
