import Cluster
import Testing
import Timing

@testable import Control

@Suite("The controllers' assertions")
struct AssertionTests {
  private static let web = ServiceName(stack: "shop", service: "web")
  private static let rival = ServiceName(stack: "shop", service: "rival")

  private var pass = ControllerPass(nextPass: .origin, checksAssertions: true)
  private let input: ControllerInput

  /// Two services share a host port. `web` runs on `a1`, where its data is; `b1` is drained.
  init() {
    var scene = Scene(nodes: ["a1", "a2", "b1"])
    var template = TaskTemplate(image: "web:1")
    template.ports = [Port(target: 80, published: 80, mode: .host)]
    var stack = Stack(name: "shop", services: ["rival", "web"].map { Service(name: $0, template: template) })
    stack.services[1].template.mounts = [
      Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")
    ]
    stack.ingress = Ingress()
    let settings = NetworkSettings()
    scene.accept(.network(.enable(settings)), .network(.activate(settings)), .deploy(stack))
    let first = Assignment(service: Self.web, slot: 1, node: "a1", revision: scene.state.appliedIndex)
    scene.accept(.assign(remove: [], add: [first]), .drain(node: "b1"))
    var input = ControllerInput(
      state: scene.state, reports: SortedMap(), heard: SortedMap(), listeningSince: .origin,
      leadingSince: .origin, now: scene.now)
    input.index = TaskIndex(of: input.state)
    self.input = input
  }

  private static let mistakes: [(invariant: String?, make: @Sendable (inout ServicePlan) -> Void)] = [
    (nil, { _ in }),
    ("a service removes only its own, existing tasks", { $0.remove = [TaskID(1)] }),
    ("a task goes to an active, ready node with an engine", { $0.add[0].node = "b1" }),
    ("a task's revision has a template", { $0.add[0].revision = 1 }),
    ("a pinned service's task goes to its data", { $0.add[0].node = "a2" }),
    ("slots count from 1, and attempts from 0", { $0.add[0].slot = 0 }),
    (
      "a task goes to no node on which another service has its host port",
      { $0.scheduler.keep(rival, on: "a1") }
    ),
    ("the scheduler counts every new task", { $0.add += $0.add + $0.add }),
    ("a node's load is the sum over its tasks", { $0.scheduler.placed.loads["a1"]?.tasks = 0 }),
    (
      "a node gets no more tasks than it has addresses",
      { for _ in 0..<1_024 { $0.scheduler.count(web, on: "a2") } }
    ),
  ]

  @Test("each invariant of the scheduler and of a plan is reported", arguments: mistakes.indices)
  mutating func scheduler(place: Int) throws {
    let survey = try #require(ServiceSurvey(of: Self.web, in: input.index, pinnedTo: "a1"))
    let scheduler = Scheduler(input, settings: ControlSettings(), setbacks: Setbacks())
    var plan = ServicePlan(survey, input: input, settings: ControlSettings(), scheduler: scheduler)
    let isPlaced = plan.start(slot: 1, on: "a1", revision: survey.service.revision, &pass)
    try #require(isPlaced)
    Self.mistakes[place].make(&plan)
    plan.checkAssignments(&pass)
    plan.scheduler.checkCounts(&pass)
    #expect(pass.failedAssertion == Self.mistakes[place].invariant)
  }

  @Test(
    "each invariant of an ingress's move is reported",
    arguments: [
      ("a1", nil, nil), ("c1", nil, "an ingress moves to a ready node that serves its ports"),
      ("a1", "a2", "a handover is from the last holder"),
    ] as [(String, String?, String?)])
  mutating func ingress(node: String, former: String?, invariant: String?) {
    let handover = former.map { IngressState.Handover(node: $0, nextHops: []) }
    Controllers.check(.assign(node, after: 0, reason: "", handover: handover), of: "shop", input.state, &pass)
    #expect(pass.failedAssertion == invariant)
  }
}
