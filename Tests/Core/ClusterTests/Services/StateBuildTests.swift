import Cluster
import Testing
import WireFormat

@Suite("The records of a stack's builds")
struct StateBuildTests {
  private var replica = Replica(withRolesAt: .current)
  private var web: ServiceState { replica.state.services[shopWeb]! }
  private var commit: String? {
    replica.state.build(of: web.specification.template, inStack: "shop")?.source?.commit
  }

  /// - Parameter commit: nil for a deployment without `--build`.
  private static func stack(image digit: Character, commit: String?) -> Stack {
    let id = "sha256:" + String(repeating: digit, count: 64)
    var template = template("web")
    template.imagePin = ImagePin(ids: [Setting("a", id)], isPushed: true)
    var stack = shop(template)
    var record = BuildRecord(image: "web:latest")
    record.ids = [id]
    record.source = commit.map { BuildRecord.Source(commit: $0, isClean: true) }
    if commit != nil { stack.builds = [record] }
    return stack
  }

  private mutating func release(image digit: Character, commit: String?) {
    replica.accept(.deploy(Self.stack(image: digit, commit: commit)))
    if web.isUpdating { replica.accept(.rollout(shopWeb, revision: web.revision, .completed)) }
    // Forgets the revisions that nothing needs.
    replica.accept(.assign(remove: [], add: []))
  }

  @Test("a change of the record alone leaves the service as it is")
  mutating func recordAlone() {
    release(image: "1", commit: "first")
    let before = web
    #expect(replica.apply(.deploy(Self.stack(image: "1", commit: "first"))) == .unchanged)
    #expect(replica.apply(.deploy(Self.stack(image: "1", commit: nil))) == .unchanged)
    #expect(commit == "first")
    #expect(replica.apply(.deploy(Self.stack(image: "1", commit: "second"))) == .accepted)
    #expect(web == before && commit == "second")
    #expect(replica.state.builds(ofStack: "shop").count == 1)
  }

  @Test("a record follows its image through a restart and a rollback, and describes no other image")
  mutating func followsImage() {
    release(image: "1", commit: "first")
    release(image: "2", commit: nil)
    #expect(commit == nil)
    replica.accept(.rollBack(shopWeb))
    #expect(commit == "first")
    replica.accept(.restart(shopWeb))
    #expect(commit == "first")
    #expect(replica.state.build(of: web.specification.template, inStack: "staging") == nil)
  }

  @Test("records go with their revisions and their stack")
  mutating func bounded() {
    for digit in "123456789" { release(image: digit, commit: String(digit)) }
    #expect(replica.state.builds(ofStack: "shop").map(\.source?.commit) == ["7", "8", "9"])
    replica.accept(.remove(stack: "shop"))
    #expect(replica.state.builds(ofStack: "shop").isEmpty)
  }

  @Test("the history names the commit")
  func intent() {
    let intent = Intent.deploy(Self.stack(image: "1", commit: "3f1c07a9e2b4"))
    #expect(intent.summary.contains(" from 3f1c07a9"))
  }

  @Test("an oversized record is refused")
  mutating func oversized() {
    let commit = String(repeating: "a", count: BuildRecord.maximumTextBytes + 1)
    #expect(replica.apply(.deploy(Self.stack(image: "1", commit: commit))).isRefused)
  }
}
