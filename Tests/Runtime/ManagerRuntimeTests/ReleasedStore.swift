import Cluster
import ClusterAuthority
import Foundation
import LogStore
import ManagerRuntime
import Raft
import ReleaseFixtures
import Testing
import WireFormat

/// The content of a release's data directory.
struct ReleasedStore {
  let cluster: String
  /// The index at which the release gave its answers.
  let answeredIndex: UInt64
  let restored: Restored

  init(_ release: ReleaseFixture) async throws {
    try await self.init(release, key: release == .level6 ? nil : try StorageKey(release.credentials))
  }

  /// Opening may write, so the fixture itself is never opened.
  init(_ release: ReleaseFixture, key: StorageKey?) async throws {
    let status: Status = try release.document("status")
    let copy = FileManager.default.temporaryDirectory.appendingPathComponent("released-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: copy, withIntermediateDirectories: false)
    defer { try? FileManager.default.removeItem(at: copy) }
    // `copyItem` would also copy the owner, which fails in another user's checkout.
    for name in try FileManager.default.contentsOfDirectory(atPath: release.url("data").path) {
      try Data(contentsOf: release.url("data/\(name)")).write(to: copy.appending(path: name))
    }
    let manager = try #require(status.managers.first { $0.name == status.answeredBy })
    let (store, restored) = try LogStore.open(
      directory: copy.path, identity: StoreIdentity(cluster: status.cluster, node: NodeID(manager.id)),
      founding: Membership(voters: []), key: key, onCompletion: { _ in })
    await store.close()
    cluster = status.cluster
    answeredIndex = status.appliedIndex
    self.restored = restored
  }

  /// The snapshot and the entries after it, up to where the release answered.
  func finalState() throws -> State {
    try applying(through: answeredIndex, to: State(decoding: restored.snapshot.state))
  }

  /// The final state after a leader of this version has raised it: to the minimum level, and then to the current one.
  func raisedState() throws -> State {
    var state = try finalState()
    let time = try #require(state.history.records(after: 0).last).wallClockMilliseconds
    for level in [FeatureLevel.minimum, .current] where state.featureLevel < level {
      let raise = Proposal(
        request: nil, origin: "controller/c", wallClockMilliseconds: time, intent: .raise(level))
      let violated = state.applyAndCheck(raise, at: state.appliedIndex + 1).violatedInvariants
      #expect(violated == [], "after the raise to \(level.rawValue)")
    }
    return state
  }

  func applying(through last: UInt64, to start: State) throws -> State {
    var state = start
    #expect(state.violatedInvariants == [])
    for entry in restored.entries where entry.index > start.appliedIndex && entry.index <= last {
      switch entry.payload {
      case .empty, .membership: state.skip(entry.index)
      case .command(let bytes):
        let violated = state.applyAndCheck(try Proposal(decoding: bytes), at: entry.index).violatedInvariants
        #expect(violated == [], "after entry \(entry.index)")
      }
    }
    try #require(state.appliedIndex == last)
    return state
  }

  private struct Status: Decodable {
    let cluster: String
    let answeredBy: String
    let appliedIndex: UInt64
    let managers: [Member]
  }

  private struct Member: Decodable {
    let name: String
    let id: UInt64
  }
}

extension ReleaseFixture {
  /// Those of the manager whose data directory it holds.
  var credentials: Credentials {
    get throws {
      Credentials(
        authorityPEM: try text("throw-away-keys/authority.pem"),
        certificatePEM: try text("throw-away-keys/manager.pem"),
        keyPEM: try text("throw-away-keys/manager.key"))
    }
  }
}
