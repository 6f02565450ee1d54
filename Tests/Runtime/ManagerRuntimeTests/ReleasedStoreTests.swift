import Cluster
import ClusterAuthority
import Foundation
import LogStore
import ManagerRuntime
import Raft
import ReleaseFixtures
import TestTraits
import Testing
import WireFormat

@Suite("A data directory written by a release", .timed(.servers))
struct ReleasedStoreTests {
  @Test("its snapshot decodes, and encodes to the same bytes", arguments: ReleaseFixture.allCases)
  func snapshot(release: ReleaseFixture) async throws {
    let store = try await ReleasedStore(release)
    let bytes = store.restored.snapshot.state
    if release == .level6 { #expect(try Array(Data(contentsOf: release.url("snapshot.bin"))) == bytes) }
    let state = try State(decoding: bytes)
    #expect(state.encoded() == bytes)
    #expect(state.appliedIndex == store.restored.snapshot.position.index)
    #expect(state.featureLevel.rawValue == release.featureLevel)
    #expect(state.stacks.count >= 2 && state.purges.count > 0)
    let databases: [ReleaseFixture: Int] = [.level9: 2, .level10: 3, .level11: 4, .level12: 4]
    #expect(state.databases.count == databases[release, default: 1])
    let tolerance: Tolerance = release.featureLevel >= 11 ? Tolerance(.seconds(2)) : .shortest
    #expect(state.settings.toleranceInForce == tolerance)
    #expect(state.appliedIndex < store.answeredIndex, "entries follow the snapshot")
  }

  @Test(
    "its log, applied from the first entry, gives the release's snapshot", arguments: ReleaseFixture.allCases)
  func replay(release: ReleaseFixture) async throws {
    let store = try await ReleasedStore(release)
    let snapshot = store.restored.snapshot
    try #require(store.restored.entries.first?.index == 1)
    let state = try store.applying(through: snapshot.position.index, to: State(cluster: store.cluster))
    #expect(state.encoded() == snapshot.state)
    let replayed = try store.applying(through: store.answeredIndex, to: state)
    #expect(try replayed == store.finalState())
  }

  @Test(
    "it reaches the current level with its services, tasks and databases", arguments: ReleaseFixture.allCases)
  func raise(release: ReleaseFixture) async throws {
    let store = try await ReleasedStore(release)
    let before = try store.finalState()
    let after = try store.raisedState()
    #expect(after.featureLevel == .current)
    var services = before.services.values.map(\.specification)
    for (place, service) in services.enumerated() where service.job == nil {
      // An operator may have scaled it.
      if case .replicated(2...) = service.mode { services[place].replicaOrigin = .unknown }
    }
    #expect(after.services.values.map(\.specification) == services)
    #expect(Array(after.tasks.values) == Array(before.tasks.values))
    #expect(after.databases.values.map(\.mode) == before.databases.values.map(\.mode))
    #expect(try State(decoding: after.encoded()) == after)
  }

  @Test("an encrypted log opens only with its manager's key")
  func encryption() async throws {
    let other = try Authority.create(cluster: "c1").issueManager(name: "c", id: 3, addresses: [])
    for key in [nil, try StorageKey(other)] {
      let error = await #expect(throws: LogStoreError.self) { try await ReleasedStore(.level7, key: key) }
      guard case .wrongKey? = error else {
        Issue.record("the error is \(String(describing: error))")
        continue
      }
    }
  }

  @Test("every intent in its log encodes to the same bytes", arguments: ReleaseFixture.allCases)
  func intents(release: ReleaseFixture) async throws {
    for entry in try await ReleasedStore(release).restored.entries {
      guard case .command(let bytes) = entry.payload else { continue }
      let isSame = try Proposal(decoding: bytes).encoded() == bytes
      #expect(isSame, "entry \(entry.index)")
    }
  }

  @Test("its stacks are those that the release showed", arguments: ReleaseFixture.allCases)
  func stacks(release: ReleaseFixture) async throws {
    let state = try await ReleasedStore(release).finalState()
    var shown: [Stack] = try release.document("stacks")
    // `ReleasedAnswerTests` compares these.
    for index in shown.indices {
      shown[index].secrets = nil
      shown[index].certificates = nil
      shown[index].ingress = nil
      shown[index].volumes = nil
    }
    let found = state.stacks.map { name in
      Stack(
        name: name, services: state.services.declared(inStack: name),
        databases: state.databases.values.filter { $0.stack == name }.map(\.specification),
        purger: state.purgers[name]
      ).withoutBackupSecrets
    }
    #expect(found == shown)
  }

  @Test("its database is the one that the release showed", arguments: ReleaseFixture.allCases)
  func database(release: ReleaseFixture) async throws {
    let state = try await ReleasedStore(release).finalState()
    let status: Shown.Status = try release.document("status")
    #expect(state.databases.keys == status.databases.map(\.name))
    let shown = try #require(status.databases.first)
    let database = try #require(state.databases[shown.name])
    #expect(database.stack == shown.stack)
    #expect(database.epoch == shown.epoch)
    #expect(shown.mode == "sync")
    let secondary = try #require(shown.secondary)
    #expect(database.mode == .sync(primary: shown.primary, secondary: secondary))
  }

  @Test("its tasks and rollouts are those that the release showed", arguments: ReleaseFixture.allCases)
  func tasks(release: ReleaseFixture) async throws {
    let state = try await ReleasedStore(release).finalState()
    let shown: Shown.Services = try release.document("services")
    let found = state.services.map { name, service in
      Shown.Service(
        name: name.description, revision: service.revision, desired: state.desiredTasks(of: service),
        rollout: service.rollout.map(Shown.Rollout.init),
        tasks: state.tasks(of: name).map {
          Shown.Task(
            id: $0.id.description, slot: $0.slot, node: $0.node, revision: $0.revision,
            image: service.template(of: $0.revision)?.image)
        })
    }
    #expect(found == shown.services)
  }

  @Test(
    "its pending purges are those that the release acknowledged and showed",
    arguments: ReleaseFixture.allCases)
  func purges(release: ReleaseFixture) async throws {
    let state = try await ReleasedStore(release).finalState()
    let requests: [Shown.PurgeRequest] = try release.document("purges")
    let status: Shown.Status = try release.document("status")
    #expect(state.caches.keys == status.caches.map(\.name))
    let shown = try #require(status.caches.first { $0.name == "b" })
    // The release showed the position that the node had reported, which the log records later.
    #expect(try #require(state.caches["b"]).position <= shown.position)
    let pending = Array(try #require(state.purges.pending(after: shown.position, limit: .max)))
    for (batch, request) in zip(pending, requests) { #expect(batch.index == request.index ?? batch.index) }
    #expect(pending.map(\.purges) == requests.map(\.purges))
    #expect(state.purges.missing(after: shown.position).count == shown.lag)
    #expect(pending.first?.wallClockMilliseconds == shown.staleSinceMilliseconds)
  }

  @Test("its history is the one that the release showed", arguments: ReleaseFixture.allCases)
  func history(release: ReleaseFixture) async throws {
    let shown: Shown.History = try release.document("history")
    let state = try await ReleasedStore(release).finalState()
    let found = state.history.records(after: 0).map { Shown.Record($0, in: state) }
    #expect(found == shown.records)
  }
}

/// The parts of the release's JSON answers that come from the log, and not from the nodes' reports.
private enum Shown {
  struct Status: Decodable {
    let databases: [Database]
    let caches: [Cache]
  }

  struct Database: Decodable {
    let name: String
    let stack: String
    let mode: String
    let primary: String
    let secondary: String?
    let epoch: UInt64
  }

  struct Cache: Decodable {
    let name: String
    let position: UInt64
    let lag: Int
    let staleSinceMilliseconds: Int64?
  }

  struct Services: Decodable {
    let services: [Service]
  }

  struct Service: Decodable, Equatable {
    let name: String
    let revision: UInt64
    let desired: Int
    let rollout: Rollout?
    let tasks: [Task]

    private enum CodingKeys: String, CodingKey {
      case name, revision, rollout, tasks
      case desired = "wanted"
    }
  }

  struct Task: Decodable, Equatable {
    let id: String
    let slot: Int
    let node: String
    let revision: UInt64
    let image: String?
  }

  struct Rollout: Decodable, Equatable {
    let from: UInt64
    let to: UInt64
    let failures: Int
    let phase: String
    let reason: String?

    init(_ rollout: Cluster.Rollout) {
      from = rollout.from
      to = rollout.to
      failures = rollout.failures
      switch rollout.phase {
      case .updating:
        phase = "updating"
        reason = nil
      case .completed:
        phase = "completed"
        reason = nil
      case .paused(let text):
        phase = "paused"
        reason = text.encoded
      case .rollingBack(let cause):
        phase = "rollingBack"
        reason = cause.description
      case .rolledBack(let text):
        phase = "rolledBack"
        reason = text.encoded
      }
    }
  }

  struct History: Decodable {
    let records: [Record]
  }

  struct Record: Decodable, Equatable {
    let index: UInt64
    let wallClockMilliseconds: Int64
    let origin: String
    let summary: String
    let outcome: String
    let reason: String?

    /// As an admin gets it: without the marks around another program's output.
    init(_ record: HistoryRecord, in state: State) {
      index = record.index
      wallClockMilliseconds = record.wallClockMilliseconds
      origin = record.origin
      summary = FailureText(record.summary).disclosed(to: .admin, in: state)
      switch record.outcome {
      case .accepted:
        outcome = "accepted"
        reason = nil
      case .unchanged:
        outcome = "unchanged"
        reason = nil
      case .refused(let refusal):
        outcome = "refused"
        reason = refusal.description
      }
    }
  }

  struct PurgeRequest: Decodable {
    /// Nil for a `PURGE` request, which is not told its index.
    let index: UInt64?
    let urls: [String]?
    /// The listed headers that came with the URLs.
    let headers: [String: String]?
    let flushed: String?
    let bans: [String]?
    let keys: [String]?
    let softKeys: [String]?

    var purges: [Purge] {
      var purges: [Purge] = []
      for url in urls ?? [] {
        let rest = url.dropFirst("http://".count)
        let host = String(rest.prefix { $0 != "/" })
        let path = String(rest.drop { $0 != "/" })
        purges.append(.address(host: host, path: path))
        guard let headers else { continue }
        let settings = headers.map { Setting($0.key, $0.value) }
        purges.append(.request(ForwardedPurge(host: host, path: path, headers: settings)))
      }
      if let flushed { purges.append(.flush(stack: flushed)) }
      purges += (bans ?? []).map { Purge.ban(expression: $0) }
      purges += (keys ?? []).map { Purge.key(name: $0, soft: false) }
      purges += (softKeys ?? []).map { Purge.key(name: $0, soft: true) }
      return purges
    }
  }
}
