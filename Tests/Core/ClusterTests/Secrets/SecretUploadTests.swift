import Cluster
import Testing

@Suite("Secrets that are uploaded ahead of a deploy")
struct SecretUploadTests {
  private static let mebibyte = SecretContent([UInt8](repeating: 1, count: 1 << 20))
  private var replica = Replica()

  init() { replica.accept(.raise(.current), .register(described("a"))) }

  private func large(_ name: String) -> SecretDefinition {
    SecretDefinition(SecretID(.config, name), version: "1", content: Self.mebibyte)
  }

  private func named(_ name: String) -> SecretDefinition {
    SecretDefinition(SecretID(.config, name), version: "1", content: nil)
  }

  private func stack(defining names: [String]) -> Stack {
    var stack = shop(template())
    stack.secrets = names.sorted().map(named)
    return stack
  }

  private mutating func upload(_ names: [String], at time: Int64 = 1_000) {
    for name in names {
      let intent = Intent.secret(.stage(large(name)))
      let applied = replica.apply(
        Proposal(request: nil, origin: "", wallClockMilliseconds: time, intent: intent))
      #expect(applied.outcome == .accepted)
    }
  }

  @Test("an upload goes when the last command that relies on it has withdrawn it")
  mutating func withdrawal() {
    upload(["shared", "shared", "own"])
    replica.accept(.secret(.withdraw(named("shared"))), .secret(.withdraw(named("own"))))
    #expect(replica.state.secrets.keys == [named("shared").id])
    replica.accept(.deploy(stack(defining: ["shared"])))
    let late = replica.apply(.secret(.withdraw(named("shared"))))
    #expect(late == .unchanged && replica.state.secrets.content(of: named("shared").id) != nil)
  }

  @Test(
    "the uploads of a killed command block neither a secret nor other uploads, and stay within their limit")
  mutating func abandoned() {
    replica.accept(.secret(.withhold(large("admins"))))
    upload((1...32).map { "z\($0)" })
    replica.accept(.secret(.create(large("created"), replaces: false)))
    #expect(replica.state.secrets.keys.count == 34)
    upload(["a", "b"], at: 2_000)
    #expect(replica.state.secrets.keys.count == 34 && replica.state.secrets.has(named("admins").id))
    replica.accept(.deploy(stack(defining: ["a", "b"])))
  }

  @Test("an upload counts toward the limit of secrets once a deploy defines or mounts it")
  mutating func limit() {
    for number in 1...31 { replica.accept(.secret(.create(large("s\(number)"), replaces: false))) }
    upload(["a", "b", "s1"])
    var mounting = stack(defining: ["a"])
    var mount = SecretMount(named("b").id, target: "/b")
    mount.version = "1"
    mounting.services[0].template.secrets = [mount]
    for refused in [stack(defining: ["a", "b"]), mounting] {
      let outcome = replica.apply(.deploy(refused))
      #expect("\(outcome)".contains("limited to 32 MiB"))
    }
    mounting.secrets = nil
    replica.accept(.deploy(mounting))
    let more = replica.apply(.secret(.create(large("more"), replaces: false)))
    #expect(more.isRefused)
  }
}
