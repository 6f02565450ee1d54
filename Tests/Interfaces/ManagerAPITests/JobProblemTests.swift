import APIDocuments
import Cluster
import FakeManager
import Manager
import ServerSupport
import TestTraits
import Testing
import Timing

@Suite("Problems of jobs", .timed(.clients))
struct JobProblemTests {
  private static let name = ServiceName(stack: "shop", service: "pack")
  private let manager = FakeManager.withDatabase()

  private func deploy(_ job: Job) {
    var service = Service(name: Self.name.service, template: TaskTemplate(image: "pack:1"))
    service.job = job
    var stack = FakeManager.webStack(replicas: 0)
    stack.services.insert(service, at: 0)
    manager.decide(.deploy(stack))
  }

  private func change(_ changes: JobChange...) {
    for change in changes { manager.decide(.job(Self.name, change)) }
  }

  private func start(run: Int, attempt: Int = 0) async throws -> TaskID {
    let revision = await manager.view().state.services[Self.name]?.revision ?? 0
    let task = Assignment(service: Self.name, slot: 1, node: "a", revision: revision, attempt: attempt)
    change(.start(run: run, [task]))
    let tasks = await manager.view().state.tasks(of: Self.name)
    return try #require(tasks.last).id
  }

  /// The status so many seconds after the first run's start.
  private func status(after seconds: Int64 = 0) async -> ClusterStatus {
    var view = await manager.view()
    let start = view.state.jobs[Self.name]?.runs.first?.startedMilliseconds ?? 0
    view.wallClockMilliseconds = start + seconds * 1_000
    return ViewReader(view).status
  }

  private func codes(after seconds: Int64 = 0) async -> [ProblemCode] {
    let details = await status(after: seconds).problemDetails ?? []
    return details.filter { $0.subject == Self.name.description && $0.code != .jobClockAhead }.map(\.code)
  }

  @Test("a run is a problem after three skipped due times, or after one and 15 minutes")
  func hung() async throws {
    deploy(Job(schedule: try Schedule("*/5 * * * * *"), skipsRunning: true))
    change(.advance(to: 1_001), .advance(to: 1_005))
    _ = try await start(run: 1)
    #expect(await codes(after: 1_000) == [])
    change(.advance(to: 1_010))
    #expect(await codes(after: 5) == [])
    #expect(await codes(after: 900) == [.jobOverrunning])
    change(.advance(to: 1_015), .advance(to: 1_020))
    #expect(await codes(after: 15) == [.jobOverrunning])
    change(.stop)
    #expect(await codes(after: 15) == [])
  }

  @Test("the status shows that a run is due, its cause, and a problem from the third failed attempt on")
  func events() async throws {
    var job = Job()
    job.runsAfterOutageOf = ["web"]
    deploy(job)
    change(.observe(service: "web", servers: ["1"]), .observe(service: "web", servers: []))
    let due = await status().jobs?.first
    #expect(due?.kind == .event && due?.awaitedServices == ["web"])
    change(.observe(service: "web", servers: ["1"]))
    for attempt in 0..<3 {
      let task = try await start(run: 1, attempt: attempt)
      #expect(await codes() == [])
      change(.endTask(task, .failed, message: "code 1"))
    }
    #expect(await codes() == [.jobKeepsFailing])
    let run = await status().jobs?.first?.active.first
    #expect(run?.trigger == .outage && run?.cause == "web returned from an outage")
    change(.finish(run: 1, .replaced, reason: .replacedByEvent))
    #expect(await codes() == [])
  }
}
