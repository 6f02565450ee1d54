import Cluster
import Simulation
import Testing
import Timing

@Suite("The rules about cron jobs")
struct CronRuleTests {
  @Test("a due time without a record, or with two, is found")
  func records() {
    #expect(CronRule.check([105...115, 120...120], after: 101, through: 124) == nil)
    #expect(CronRule.check([105...110, 120...120], after: 101, through: 124) == "due time 115 has no record")
    #expect(CronRule.check([105...115], after: 101, through: 120) == "due time 120 has no record")
    #expect(
      CronRule.check([105...115, 110...110], after: 101, through: 115) == "due time 110 has two records")
  }

  @Test("a second start of a due time is found, and so is a start without a run")
  func starts() throws {
    var service = Service(name: "tick", template: TaskTemplate(image: "tick:1"))
    service.job = Job(schedule: try Schedule("*/5 * * * * *"))
    var node = NodeDescription(name: "a", zone: "a", address: "10.0.0.1")
    node.runsContainers = true
    let name = ExampleStack.cron
    let intents: [Intent] = [
      .register(node), .deploy(Stack(name: name.stack, services: [service])), .job(name, .advance(to: 101)),
      .job(name, .advance(to: 105)),
      .job(name, .start(run: 1, [Assignment(service: name, slot: 1, node: "a", revision: 2)])),
    ]
    var state = State(cluster: "c")
    var rule = CronRule()
    for intent in intents {
      _ = state.apply(
        Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: intent),
        at: state.appliedIndex + 1)
    }
    #expect(rule.observe(try #require(state.jobs[name])) == nil)
    let task = try #require(state.tasks.keys.first)
    #expect(rule.start(task) == nil)
    #expect(rule.start(task)?.hasPrefix("due time 105 starts twice") == true)
    #expect(rule.start(TaskID(7)) != nil)
  }
}
