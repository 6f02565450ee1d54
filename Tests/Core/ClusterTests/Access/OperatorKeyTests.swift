import Cluster
import Raft
import TestTraits
import Testing
import WireFormat

@Suite("The list of operators' keys")
struct OperatorKeyTests {
  private func key(
    _ fingerprint: String, of name: String = "ben", end: Int64 = 9_000, needsRecord: Bool = false
  ) -> OperatorKey {
    OperatorKey(
      name: name, fingerprint: fingerprint, expiresMilliseconds: end, lastsUntilRevoked: false,
      needsRecord: needsRecord)
  }

  private func replica(listing keys: OperatorKey...) -> Replica {
    var replica = Replica()
    replica.accept(.raise(.current))
    for key in keys { replica.accept(.access(.listKey(key))) }
    return replica
  }

  private func revoke(_ fingerprint: String) -> Intent {
    .access(.revokeKey(operator: "ben", fingerprint: fingerprint))
  }

  @Test("a key is listed once, with its latest end, and gains no rights")
  func listing() throws {
    var replica = replica(listing: key("one"), key("one", end: 9_500), key("two", needsRecord: true))
    #expect(replica.apply(.access(.listKey(key("one")))) == .unchanged)
    let access = replica.state.access
    #expect(access.keys.map(\.expiresMilliseconds) == [9_500, 9_000])
    #expect(access.operators.isEmpty && access.isRevoked(key("two", needsRecord: true)))
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
  }

  @Test(
    "a key is revoked alone, and neither a later end nor a new role brings it back", arguments: [false, true])
  func revocation(needsRecord: Bool) {
    let first = key("one", needsRecord: needsRecord)
    var replica = replica(listing: first, key("two"), key("one", of: "ana"))
    if needsRecord { replica.accept(.access(.grant(operator: "ben", .admin, key: "one"))) }
    replica.accept(
      revoke("one"), .access(.listKey(key("one", end: 9_500, needsRecord: needsRecord))),
      .access(.grant(operator: "ben", Grant(.viewer), key: "three")), revoke("three"))
    #expect(replica.state.access.keys.map(replica.state.access.isRevoked) == [true, false, false])
    #expect(replica.apply(revoke("one")) == .unchanged)
    #expect(replica.apply(revoke("unknown")).isRefused)
  }

  @Test("a revoked key's unused tokens go with it")
  func tokens() {
    var replica = replica(listing: key("one"))
    let token = JoinToken(hash: "t", purpose: .worker, expiresMilliseconds: 9_000, creator: "ben")
    replica.accept(
      .access(.storeAuthority(key: SecretContent([1]))), .access(.addToken(token)), revoke("one"))
    #expect(replica.state.access.tokens.isEmpty)
  }

  @Test("an admin cannot revoke its last key")
  func lastKey() {
    var replica = replica(listing: key("one"), key("two"))
    #expect(Policy(forOperator: "ben", .admin, in: replica.state).verdict(on: revoke("one")) == .allowed)
    replica.accept(revoke("one"))
    #expect(Policy(forOperator: "ben", .admin, in: replica.state).verdict(on: revoke("two")) != .allowed)
  }

  @Test("a full list forgets a revoked key, but not its revocation", .slow)
  func fullList() {
    var replica = replica(listing: key("one"))
    replica.accept(revoke("one"))
    var state = replica.state
    let outcomes = (0...Access.maximumKeys).map { number in
      let intent = Intent.access(.listKey(key("\(number)", of: "ana")))
      return state.apply(
        Proposal(request: nil, origin: "", wallClockMilliseconds: 0, intent: intent),
        at: state.appliedIndex + 1
      ).outcome
    }
    #expect(outcomes.firstIndex(where: \.isRefused) == Access.maximumKeys)
    #expect(!state.access.lists(key("one")) && state.access.isRevoked(key("one")))
  }

  @Test("older managers get no entry that they would misread")
  func levels() {
    var token = JoinToken(
      hash: "t", purpose: .operator(name: "ben", .admin), expiresMilliseconds: 1, creator: "ana")
    #expect(Intent.access(.addToken(token)).requiredLevel == .controlsAccess)
    token.keyExpiresMilliseconds = 2
    for intent in [.access(.addToken(token)), .access(.listKey(key("one"))), revoke("one")] {
      #expect(intent.requiredLevel == .listsKeys)
    }
  }
}
