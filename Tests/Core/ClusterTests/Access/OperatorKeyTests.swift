import Cluster
import TestTraits
import Testing
import Timing
import WireFormat

/// Level 11 has the rules by which the log of 0.5.0 must still replay.
private let ruleLevels = [FeatureLevel(rawValue: 11), .current]
private let redeem = Intent.access(.redeem(Redemption(tokenHash: "t", request: "r", key: "new", node: nil)))
private let deployer = Grant(.deployer, stacks: ["shop", "blog"])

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

  private func token(_ grant: Grant, for name: String = "ben", keyEnd: Int64? = 5_000) -> Intent {
    var token = JoinToken(
      hash: "t", purpose: .operator(name: name, grant), expiresMilliseconds: .max, creator: "ana")
    token.keyExpiresMilliseconds = keyEnd
    return .access(.addToken(token))
  }

  private func replica(at level: FeatureLevel, benIs grant: Grant) -> Replica {
    var replica = Replica()
    replica.accept(
      .raise(level), .access(.storeAuthority(key: SecretContent([1]))),
      .access(.grant(operator: "ben", grant, key: "old")), .access(.listKey(key("old", needsRecord: true))))
    return replica
  }

  @Test("a temporary key does not raise the role of the name's other keys", arguments: ruleLevels)
  func temporaryRole(level: FeatureLevel) {
    var replica = replica(at: level, benIs: Grant(.viewer))
    let outcome = replica.apply(token(deployer))
    _ = replica.apply(redeem)
    #expect("\(outcome)".contains("would outlast") == (level == .current))
    let role = replica.state.access.grant(of: "ben", key: "old", needsRecord: true)?.role
    #expect(role == (level == .current ? .viewer : .deployer))
  }

  @Test("a temporary key needs a new or revoked name, or the role that the name has with its keys")
  func temporaryKeys() {
    var replica = replica(at: .current, benIs: deployer)
    replica.accept(
      .access(.grant(operator: "plone", deployer, key: nil)), .access(.listKey(key("own", of: "ida"))),
      .access(.revoke(operator: "gone")))
    func isRefused(_ intent: Intent) -> Bool {
      var copy = replica
      return copy.apply(intent).isRefused || copy.apply(redeem).isRefused
    }
    #expect(!isRefused(token(Grant(.deployer, stacks: ["blog", "shop"]))))
    #expect(!isRefused(token(deployer, for: "new")) && !isRefused(token(deployer, for: "gone")))
    #expect(isRefused(token(Grant(.viewer))) && !isRefused(token(Grant(.viewer), keyEnd: nil)))
    #expect(isRefused(token(deployer, for: "plone")) && isRefused(token(deployer, for: "ida")))
    // The name gets a key between the token's creation and its use.
    replica.accept(token(deployer, for: "eva"), .access(.listKey(key("own", of: "eva"))))
    #expect(replica.apply(redeem).isRefused)
  }

  @Test("an operator is revoked with its only key, also one from a token", arguments: ruleLevels)
  func onlyKey(level: FeatureLevel) {
    var replica = replica(at: level, benIs: deployer)
    replica.accept(revoke("old"))
    #expect(replica.state.access.operators["ben"]?.isRevoked == (level == .current))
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
}
