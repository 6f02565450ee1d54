import Cluster
import Testing
import Timing
import WireFormat

@Suite("Jobs in the state")
struct StateJobTests {
  private var replica = Replica()
  private var runs: [JobRun] { replica.state.jobs[shopWeb]?.runs ?? [] }
  /// Such as `1005...1010 missed`.
  private var records: [String] {
    runs.map { ($0.count == 1 ? "\($0.due)" : "\($0.due)...\($0.lastDue)") + " \($0.phase)" }
  }

  init() throws {
    replica.accept(.raise(FeatureLevel(rawValue: 7)), .register(described("a")), .deploy(try Self.stack()))
    advance(1_001)
  }

  private static func stack(_ schedule: String = "*/5 * * * * *") throws -> Stack {
    var stack = shop(replicas: 1)
    stack.services[0].job = Job(schedule: try Schedule(schedule), startDeadline: .seconds(3))
    return stack
  }

  private mutating func advance(_ times: Int64...) {
    for time in times { replica.apply(.job(shopWeb, .advance(to: time))) }
  }

  private mutating func start(_ run: Int) -> Outcome {
    let revision = replica.state.services[shopWeb]?.revision ?? 0
    return replica.apply(.job(shopWeb, .start(run: run, [task(1, on: "a", revision: revision)])))
  }

  @Test("a due time is recorded once and starts once, however often leaders propose it")
  mutating func once() {
    advance(1_005, 1_005, 1_003, 1_006)
    #expect(records == ["1005 waiting"])
    #expect(start(1) == .accepted)
    #expect(start(1).isRefused)
    #expect(replica.state.tasks.count == 1)
  }

  @Test("after an outage only the last due time starts, and only within its deadline")
  mutating func outage() {
    advance(1_021, 1_039)
    #expect(records == ["1005...1015 missed", "1020 waiting", "1025...1035 missed"])
  }

  @Test("a clock that jumped ahead and is set back does not silence the job, and repeats nothing")
  mutating func jump() {
    advance(1_030)
    #expect(start(2) == .accepted)
    advance(1_010)
    #expect(records == ["1015...1025 missed", "1030 running", "1005 missed", "1010 waiting"])
    advance(1_010, 1_015, 1_020, 1_025, 1_030, 1_035)
    #expect(runs.map(\.due).sorted() == Array(stride(from: 1_005, through: 1_035, by: 5)))
  }

  @Test("a new schedule starts at its deploy, and does not miss the time before")
  mutating func newSchedule() throws {
    replica.accept(.deploy(try Self.stack("@every 7s")))
    advance(2_000, 2_006, 2_007)
    #expect(records == ["2007 waiting"])
  }

  @Test("the history is bounded, and the leader's steps stay out of the cluster's history")
  mutating func bounded() {
    let before = replica.state.history.intents.count
    for step in 1...Int64(JobState.runsKept + 20) { advance(1_000 + 5 * step) }
    #expect(runs.count == JobState.runsKept && runs.last?.number == JobState.runsKept + 20)
    #expect(replica.state.history.intents.count == before)
  }

  @Test("a snapshot holds everything")
  mutating func snapshot() throws {
    advance(1_030)
    _ = start(2)
    let id = try #require(replica.state.tasks.keys.first)
    replica.accept(
      .job(shopWeb, .endTask(id, .failed, message: "no")),
      .job(shopWeb, .finish(run: 2, .failed, reason: "no")),
      .job(shopWeb, .run), .job(shopWeb, .wait(run: 3, reason: "held", isHeld: true)))
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
  }

  @Test("a snapshot holds a job's events, its run's cause and its task's start")
  mutating func snapshotWithEvents() throws {
    var stack = try Self.stack()
    stack.services[0].job?.runsAfterOutageOf = ["zope"]
    stack.services[0].job?.timeLimit = .seconds(5)
    stack.services.append(Service(name: "zope", template: TaskTemplate(image: "zope:1")))
    replica.accept(.raise(FeatureLevel(rawValue: 8)), .deploy(stack))
    for servers in [["1"], ["2"]] {
      replica.accept(.job(shopWeb, .observe(service: "zope", servers: servers)))
    }
    #expect(start(1) == .accepted)
    #expect(runs.map(\.trigger) == [.outage])
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
  }

  @Test("each holder of the ingress gets a run, the newest wins, and the task learns the holder")
  mutating func ingress() throws {
    var stack = try Self.stack()
    stack.services[0].template.ports = []
    stack.services[0].job?.runsAfterIngressMove = true
    var proxy = TaskTemplate(image: "proxy:1")
    proxy.ports = [Port(target: 80, published: 8_099)]
    stack.services.append(Service(name: "www", template: proxy))
    stack.ingress = Ingress()
    replica.accept(.raise(FeatureLevel(rawValue: 8)), .register(described("b")), .deploy(stack))
    replica.accept(.label(LabelChange(node: "b", set: [Setting("public-ip", "192.0.2.2")])))
    #expect(runs.isEmpty)
    for node in ["a", "b"] {
      let generation = replica.state.ingresses["shop"]?.generation ?? 0
      replica.accept(.ingress("shop", .assign(node, after: generation, reason: "", handover: nil)))
    }
    #expect(runs.map(\.phase) == [.skipped, .waiting])
    #expect(runs.map(\.cause) == ["a holds the ingress", "b holds the ingress"])
    #expect(start(2) == .accepted)
    let task = try #require(replica.state.tasks.values.first)
    let environment = replica.state.environment([Setting("TERCET_INGRESS_NODE", "x")], of: task)
    #expect(environment["TERCET_INGRESS_NODE"] == "b" && environment["TERCET_JOB_TRIGGER"] == "ingress")
    #expect(replica.state.launch(of: task, cluster: "c")?.isBackground == false)
    #expect(environment["TERCET_INGRESS_LABEL_PUBLIC_IP"] == "192.0.2.2")
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
  }

  @Test("a job cannot be scaled or run twice at once, and goes with its service")
  mutating func requests() {
    #expect(replica.apply(.scale(shopWeb, replicas: 2)).isRefused)
    #expect(replica.apply(.job(shopWeb, .stop)) == .unchanged)
    #expect(replica.apply(.job(shopWeb, .run)) == .accepted)
    #expect(replica.apply(.job(shopWeb, .run)).isRefused)
    #expect(start(1) == .accepted)
    replica.accept(.deploy(shop()))
    #expect(replica.state.jobs.isEmpty && replica.state.tasks.isEmpty)
    #expect(replica.apply(.job(shopWeb, .run)) == .refused(reason: "shop/web is a service, not a job"))
  }
}
