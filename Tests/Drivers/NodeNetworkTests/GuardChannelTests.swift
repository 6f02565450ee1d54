import Cluster
import Raft
import Testing

@testable import NodeNetwork

@Suite("The guards' datagrams")
struct GuardChannelTests {
  private static let claims = [IngressFence.Claim(stack: "shop", generation: 7, isHeld: true)]
  private static let addressOfA: [UInt8] = [10, 0, 0, 1]
  private static let addressOfB: [UInt8] = [10, 0, 0, 2]
  private static let unsigned = Array("tercet-ask c1 a\nclaim shop 7 held\n".utf8)

  private var a = GuardChannel()
  private var b = GuardChannel()
  private var recordOfA = Self.record(of: "a")
  private var recordOfB = Self.record(of: "b")
  private var now = Instant.origin + .seconds(100)

  private static func record(of node: String, keyed: String = "abc") -> IngressRecord {
    var plan = IngressPlan(for: node, in: State(cluster: "c1"), mayTake: false)
    plan.peers = ["a", "b", "c"].enumerated().map { place, name in
      let key = keyed.contains(Character(name)) ? GuardKeys(secret: Array(name.utf8)).publicKey : []
      return IngressPlan.Peer(name: name, address: "10.0.0.\(place + 1)", isManager: true, guardKey: key)
    }
    var record = IngressRecord()
    var keys = GuardKeys(secret: Array(node.utf8))
    record.cluster = plan.cluster
    record.node = node
    record.peers = plan.peers
    record.keys = keys.shared(in: plan)
    return record
  }

  private mutating func atA(_ datagram: [UInt8]) -> GuardChannel.Message? {
    a.open(datagram[...], from: Self.addressOfB, recordOfA, at: now)
  }

  private mutating func atB(_ datagram: [UInt8]) -> GuardChannel.Message? {
    b.open(datagram[...], from: Self.addressOfA, recordOfB, at: now)
  }

  private mutating func ask() throws -> [UInt8] {
    now = now + IngressFence.interval
    let question = a.question(Self.claims, to: "b", recordOfA, at: now)
    return try #require(question)
  }

  /// One question of a and its answer.
  @discardableResult
  private mutating func exchange() throws -> (question: [UInt8], answer: [UInt8], fresh: [Bool]) {
    let question = try ask()
    let opened = atB(question)
    let asked = try #require(opened)
    #expect(asked.claims == Self.claims && asked.sender == "a" && asked.kind == .question)
    let written = b.answer(Self.claims, to: asked, recordOfB, at: now)
    let answer = try #require(written)
    return (question, answer, [asked.isFresh, atA(answer)?.isFresh == true])
  }

  @Test("the first answer counts, and questions from the second on, also after either guard's restart")
  mutating func starts() throws {
    for restarted in ["", "a", "b"] {
      if restarted == "a" { a = GuardChannel() }
      if restarted == "b" { b = GuardChannel() }
      let rounds = [try exchange().fresh, try exchange().fresh]
      #expect(rounds == [[false, true], [true, true]])
    }
  }

  @Test("a datagram does not count twice, late, or for the next guard")
  mutating func replays() throws {
    try exchange()
    let (question, answer, _) = try exchange()
    var fresh = [atB(question)?.isFresh, atA(answer)?.isFresh]
    let withheld = try ask()
    now = now + IngressFence.answerWithin
    fresh.append(atB(withheld)?.isFresh)
    try exchange()
    let last = try exchange()
    a = GuardChannel()
    b = GuardChannel()
    fresh += [atB(last.question)?.isFresh, atA(last.answer)?.isFresh]
    #expect(fresh == [false, false, false, false, false])
  }

  @Test(
    "a datagram is refused if it is changed, cut short, reflected, misplaced, unsigned or signed by a third node"
  )
  mutating func forgeries() throws {
    try exchange()
    let question = try ask()
    var third = Self.record(of: "c")
    third.node = "a"
    let byThird = a.question(Self.claims, to: "b", third, at: now)
    let forThird = a.question(Self.claims, to: "c", recordOfA, at: now)
    var forged = [Self.unsigned, try #require(byThird), try #require(forThird)]
    for place in question.indices {
      forged.append(Array(question[..<place]))
      var changed = question
      changed[place] ^= 0x40
      forged.append(changed)
    }
    let accepted = forged.filter { atB($0) != nil }
    let reflected = a.open(question[...], from: Self.addressOfA, recordOfA, at: now)
    let misplaced = b.open(question[...], from: [10, 0, 0, 9], recordOfB, at: now)
    let genuine = atB(question)
    #expect(accepted == [] && reflected == nil && misplaced == nil && genuine?.isFresh == true)
  }

  @Test("until both nodes have a key, they send and accept no datagram", arguments: ["", "a", "bc"])
  mutating func withoutKey(keyed: String) throws {
    let signed = try ask()
    recordOfA = Self.record(of: "a", keyed: keyed)
    recordOfB = Self.record(of: "b", keyed: keyed)
    let question = a.question(Self.claims, to: "b", recordOfA, at: now)
    let accepted = [signed, Self.unsigned].filter { atB($0) != nil }
    #expect(question == nil && accepted == [])
  }
}
