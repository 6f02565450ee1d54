import Cluster
import Manager
import NIOHTTP1
import Testing

@testable import SwarmAPI

@Suite("A write that succeeds has Swarm's effect")
struct EffectTests {
  private var scene = Scene()

  private static let jobs = """
    services:
      once: {image: "job:1", deploy: {mode: replicated-job, replicas: 2}}
      everywhere: {image: "job:1", deploy: {mode: global-job}}
      cron:
        image: job:1
        deploy: {replicas: 0, labels: [swarm.cronjob.enable=true, "swarm.cronjob.schedule=0 4 * * *"]}
    """

  private func runs(_ service: String) -> [JobRun] {
    scene.view.state.jobs[ServiceName(stack: "j", service: service)]?.runs ?? []
  }

  private static func replicas(_ old: Int, _ new: Int, key: String = "Replicas") -> (String) -> String {
    { $0.replacing("\"\(key)\":\(old)", with: "\"\(key)\":\(new)") }
  }

  @Test("a rollback undoes the last write, whatever it changed, and `tercet rollback` the last template")
  mutating func rollback() throws {
    let original = try scene.service("shop/web")
    try scene.update("/services/shop_web") { $0.replacing("web:1", with: "web:2") }
    try scene.update("/services/shop_web", Self.replicas(2, 5))
    var byTercet = scene
    byTercet.apply(.rollBack(Scene.web))
    #expect(try byTercet.service("shop/web").template == original.template)
    #expect(try byTercet.service("shop/web").mode == .replicated(5))

    for count in [2, 5] {
      try scene.update("/services/shop_web", query: "&rollback=previous")
      let service = try scene.service("shop/web")
      #expect(service.template.image == "web:2" && service.mode == .replicated(count))
    }
    let result = scene
    let error = #expect(throws: APIError.self) {
      var scene = result
      try scene.update("/services/ops_agent", query: "&rollback=previous")
    }
    #expect(error?.message.contains("does not have a previous spec") == true)
  }

  @Test("a scale stays through each client's deploy of a file without `replicas`")
  mutating func manualScale() throws {
    let file = #"services: {web: {image: "web:1"}}"#
    func omittingReplicas(_ text: String) -> String { text.replacing(#/"Replicas":[0-9]+/#, with: "") }
    try scene.deploy(file: file, as: "t")
    let revision = scene.view.state.appliedIndex
    try scene.update("/services/t_web", Self.replicas(1, 3))
    try scene.deploy(file: file, as: "t", expecting: .unchanged)
    scene.deployment = StackDeployment(stack: "t", start: 1)
    try scene.update("/services/t_web", omittingReplicas)
    #expect(try scene.service("t/web").mode == .replicated(3))
    #expect(try scene.read("/services/t_web").values("Spec/Mode/Replicated/Replicas") == ["3"])

    let shown = try scene.read("/services/t_web")
    let stated = Self.replicas(3, 2)(try #require(shown["Spec"]).source)
    let target = "/services/t_web/update?version=\(shown.values("Version/Index")[0])"
    let warnings = try scene.write("POST", target, stated).warnings.map(\.text)
    #expect(warnings.contains { $0.contains("undoes the manual scale to 3") })
    try scene.send("POST", target, stated)
    try scene.update("/services/t_web", omittingReplicas)
    #expect(try scene.service("t/web").mode == .replicated(1))
    #expect(scene.view.state.services[ServiceName(stack: "t", service: "web")]?.revision == revision)
  }

  @Test("a rollback in the middle of an update keeps the tasks that were not replaced")
  mutating func interruptedUpdate() throws {
    let revision = try #require(scene.view.state.services[Scene.web]?.revision)
    try scene.update("/services/shop_web") { $0.replacing("web:1", with: "web:2") }
    try scene.update("/services/shop_web", query: "&rollback=previous")
    #expect(scene.view.state.services[Scene.web]?.revision == revision)
    #expect(try scene.read("/services/shop_web").values("UpdateStatus/State") == ["rollback_started"])
    scene.report(.serving, on: "b")
    scene.apply(.rollout(Scene.web, revision: revision, .completed))
    #expect(try scene.read("/services/shop_web").values("UpdateStatus/State") == ["rollback_completed"])
  }

  @Test("a rollback undoes a stack's deploy as a whole, with its configs")
  mutating func rollbackOfDeploy() throws {
    let file = """
      services: {web: {image: "web:1", configs: [one, two]}}
      configs: {one: {content: "s\\n"}, two: {content: "s\\n"}}
      """
    try scene.deploy(file: file, as: "t")
    let original = try scene.service("t/web")
    scene.deployment = StackDeployment(stack: "t", start: 1)
    for name in ["one", "two"] {
      try scene.update("/configs/t_\(name)") { $0.replacing("cwo=", with: "dAo=") }
    }
    try scene.update("/services/t_web") { $0.replacing("web:1", with: "web:2") }
    #expect(try scene.service("t/web").template.secrets != original.template.secrets)
    scene.deployment = nil
    try scene.update("/services/t_web", query: "&rollback=previous")
    #expect(try scene.service("t/web") == original)
  }

  @Test("a rollback that is deployed anew runs the command before its update")
  mutating func rollbackBehindGate() throws {
    let file = "services: {web: {image: 'web:1', deploy: {labels: [tercet.before-update=migrate]}}}"
    try scene.deploy(file: file, as: "t")
    for step in 1...2 {
      try scene.update("/services/t_web") { $0.replacing("web:\(step)", with: "web:\(step + 1)") }
    }
    try scene.update("/services/t_web", query: "&rollback=previous")
    let name = ServiceName(stack: "t", service: "web")
    #expect(try scene.service("t/web").template.image == "web:2")
    #expect(scene.view.state.workloads.latestRun(.before, of: name)?.phase == .waiting)
  }

  @Test("every update of a job runs it again, also while it runs", arguments: ["once", "everywhere"])
  func jobUpdate(name: String) throws {
    var tests = self
    try tests.scene.deploy(file: Self.jobs, as: "j")
    for number in 2...3 {
      let outcome = try tests.scene.update("/services/j_\(name)")
      #expect(outcome == .accepted)
      #expect(tests.runs(name).last?.number == number && tests.runs(name).last?.phase == .waiting)
    }
  }

  @Test("a job is scaled down and stopped, and refuses more tasks than may run at once")
  mutating func jobScale() throws {
    try scene.deploy(file: Self.jobs, as: "j")
    var copy = scene
    #expect(throws: APIError.self) {
      try copy.update("/services/j_once", Self.replicas(2, 3, key: "TotalCompletions"))
    }
    try scene.update("/services/j_once", Self.replicas(2, 1, key: "TotalCompletions"))
    #expect(runs("once").last?.number == 2)
    try scene.update("/services/j_once", Self.replicas(1, 0, key: "TotalCompletions"))
    #expect(runs("once").last?.phase == .stopped)
  }

  @Test("a scale starts and stops a cron job, a forced update starts it, and no other write does")
  mutating func cronJob() throws {
    try scene.deploy(file: Self.jobs, as: "j")
    try scene.update("/services/j_cron") { $0.replacing("job:1", with: "job:2") }
    var other = scene
    var deploying = self
    #expect(throws: APIError.self) { try other.update("/services/j_cron", Self.replicas(0, 3)) }
    deploying.scene.deployment = StackDeployment(stack: "j", start: 1)
    try deploying.scene.update("/services/j_cron", Self.replicas(0, 1))
    #expect(runs("cron").isEmpty && deploying.runs("cron").isEmpty)

    try scene.update("/services/j_cron", Self.replicas(0, 1))
    #expect(runs("cron").map(\.phase) == [.waiting])
    try scene.update("/services/j_cron", Self.replicas(1, 0))
    try scene.update("/services/j_cron") {
      Self.replicas(0, 1, key: "ForceUpdate")($0).replacing("job:2", with: "job:3")
    }
    #expect(runs("cron").map(\.phase) == [.stopped, .waiting])
  }

  @Test("each change of `ForceUpdate` replaces the tasks, and writing it back does not")
  mutating func force() throws {
    var revisions: Set<UInt64?> = []
    for (old, new) in [(0, 0), (0, 1), (1, 1), (1, 2)] {
      try scene.update("/services/shop_web", Self.replicas(old, new, key: "ForceUpdate"))
      revisions.insert(scene.view.state.services[Scene.web]?.revision)
    }
    #expect(revisions.count == 3)
  }

  @Test("a forced update takes the tag's present build")
  mutating func images() throws {
    let old = "sha256:" + String(repeating: "a", count: 64)
    let new = "sha256:" + String(repeating: "b", count: 64)
    var services = ["pulled", "built"].map { Service(name: $0, template: TaskTemplate(image: "web:1")) }
    services[0].template.imagePin = ImagePin(digest: old)
    services[1].template.imagePin = ImagePin(ids: [Setting("a", old)])
    scene.apply(.deploy(Stack(name: "i", services: services)))
    scene.registryDigest = new
    try scene.update("/services/i_built", Self.replicas(1, 2))
    #expect(try scene.service("i/built").template.imagePin != nil)
    try scene.update("/services/i_built", Self.replicas(0, 1, key: "ForceUpdate"))
    try scene.update("/services/i_pulled") { $0.replacing("@" + old, with: "") }
    #expect(try scene.service("i/built").template.imagePin == nil)
    #expect(try scene.service("i/pulled").template.imagePin?.digest == new)
  }

  @Test("a write that would do nothing is refused")
  mutating func refusals() throws {
    let secret = #"{"Name":"t_s","Labels":{"com.docker.stack.namespace":"t"},"Data":"cwo="}"#
    try scene.send("POST", "/secrets/create", secret)
    let ingress = try scene.read("/networks/ingress").values("Id")[0]
    var copy = scene
    for path in ["/services/shop_web", "/secrets/t_s"] {
      #expect(throws: APIError.self) {
        try copy.update(path) { $0.replacing("stack.namespace", with: "other") }
      }
    }
    #expect(throws: APIError.self) { try copy.send("DELETE", "/networks/\(ingress)") }
  }

  @Test("a prune removes the created networks that no service is on")
  mutating func prune() throws {
    for (name, labels) in [("public", "{}"), ("spare", "{}"), ("kept", #"{"keep":"1"}"#)] {
      try scene.send(
        "POST", "/networks/create", #"{"Name":"\#(name)","Driver":"overlay","Labels":\#(labels)}"#)
    }
    scene.view.wallClockMilliseconds = 3_600_000
    let swarm = scene.root
    func pruned(_ filters: String) throws -> [String] {
      try swarm.prunableNetworks(
        APIRequest(method: "POST", target: "/networks/prune?filters=\(filters)", userAgent: nil))
    }
    #expect(try pruned("{}") == ["kept", "spare"] && pruned(#"{"label!":["keep"]}"#) == ["spare"])
    #expect(try pruned(#"{"until":["1h30m"]}"#) == [] && pruned(#"{"until":["30m"]}"#).count == 2)
  }
}
