import Cluster
import Raft

extension RandomValues {
  mutating func accessChange() -> AccessChange {
    switch below(11) {
    case 0: .grant(operator: text(), grant(), key: optional { $0.text() })
    case 1: .revoke(operator: text())
    case 2: .addToken(joinToken())
    case 3: .removeToken(id: text())
    case 4: .redeem(Redemption(tokenHash: text(), request: text(), key: text(), node: managerChange().adding))
    case 5: .removeWorker(text())
    case 6: .storeAuthority(key: SecretContent(Array(name().utf8)))
    case 7: .moveWorker(NodeID(uint()), address: text())
    case 8: .listKey(operatorKey())
    case 9: .revokeKey(operator: text(), fingerprint: text())
    default: .certificateLifetime(seconds: int())
    }
  }

  private mutating func operatorKey() -> OperatorKey {
    var key = OperatorKey(
      name: text(), fingerprint: text(), expiresMilliseconds: Int64(int()), lastsUntilRevoked: bool(),
      needsRecord: bool())
    key.listedMilliseconds = Int64(int())
    return key
  }

  private mutating func grant() -> Grant {
    Grant(Grant.Role.allCases[below(3)], stacks: texts(), isPrivileged: bool())
  }

  private mutating func joinToken() -> JoinToken {
    let purpose: JoinToken.Purpose =
      switch below(3) {
      case 0: .worker
      case 1: .manager(replacing: optional { NodeID($0.uint()) })
      default: .operator(name: text(), grant())
      }
    var token = JoinToken(hash: text(), purpose: purpose, expiresMilliseconds: Int64(int()), creator: text())
    token.usedBy = optional { $0.text() }
    token.admitted = optional { _ in NodeID(4) }
    token.keyExpiresMilliseconds = optional { Int64($0.int()) }
    return token
  }
}
