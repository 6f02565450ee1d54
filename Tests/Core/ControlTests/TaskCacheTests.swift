import Cluster
import Raft
import Testing

@testable import Control

@Suite("The tasks' cache")
struct TaskCacheTests {
  private static let web = ServiceName(stack: "shop", service: "web")
  private var scene = Scene(nodes: ["a1", "b1"])
  private var cache = TaskCache()
  private var reports = SortedMap<String, Report>()

  init() {
    scene.accept(
      .deploy(Stack(name: "shop", services: [Service(name: "web", template: TaskTemplate(image: "web"))])))
    let first = Assignment(service: Self.web, slot: 1, node: "a1", revision: scene.state.appliedIndex)
    scene.accept(.assign(remove: [], add: [first]))
    report(.serving)
  }

  private mutating func report(_ phase: TaskReport.Phase, sequence: UInt64 = 1) {
    var report = Report(
      description: scene.state.nodes.values[0].description, process: 1, sequence: sequence,
      appliedIndex: scene.state.appliedIndex)
    report.tasks = scene.state.tasks.values.map {
      TaskReport(task: $0.id, name: $0.containerName, phase: phase)
    }
    reports["a1"] = report
  }

  private mutating func entry(engineless: [String] = [], pinnedTo node: String? = nil) throws -> Place.Entry {
    let input = ControllerInput(
      state: scene.state, reports: reports, heard: SortedMap(), listeningSince: .origin,
      leadingSince: .origin,
      now: scene.now)
    _ = cache.index(for: input, engineless: engineless)
    let survey = cache.survey(at: 0, pinnedTo: node)
    return try #require(survey?.places.first?.tasks.first)
  }

  @Test("a survey outlasts entries and reports that leave the tasks alone")
  mutating func kept() throws {
    let first = try entry()
    scene.accept(.purge([.address(host: nil, path: "/")]))
    report(.serving, sequence: 2)
    let second = try entry()
    #expect(first === second)
  }

  @Test("a survey follows a change of each of its inputs")
  mutating func renewed() throws {
    var standings = [try entry().standing]
    standings += [try entry(pinnedTo: "b1").standing, try entry().standing]
    standings += [try entry(engineless: ["a1"]).standing, try entry().standing]
    let serving = Standing.good(serving: true)
    #expect(standings == [serving, .leaving, serving, .lost, serving])

    report(.starting)
    standings = [try entry().standing]
    report(.serving)
    standings.append(try entry().standing)
    reports["a1"] = nil
    standings.append(try entry().standing)
    scene.accept(.drain(node: "a1"))
    standings.append(try entry().standing)
    #expect(standings == [.good(serving: false), serving, .good(serving: false), .leaving])
  }
}
