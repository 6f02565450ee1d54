import APIDocuments
import Testing

@testable import tercet

@Suite("Giving up on a crash loop")
struct CrashLoopTests {
  private static func service(_ name: String, _ phase: TaskStatus.Phase, task: Int = 0) -> ServiceStatus {
    let task = TaskStatus(
      id: "\(task)", service: name, slot: 1, node: "a", revision: 1, image: name, desired: true, phase: phase,
      message: "exit code 1")
    return ServiceStatus(
      name: name, image: name, revision: 1, desired: 1, serving: 0, converged: phase == .serving,
      tasks: [task])
  }

  /// The second at which the command gives up on a service that fails every five; nil if it does not.
  private func end(_ change: (_ second: Int, inout [ServiceStatus]) -> Void) -> Int? {
    var detector = CrashLoopDetector()
    let start = ContinuousClock.now
    return (0..<300).first { second in
      var services = [Self.service("web", second % 5 == 0 ? .failed : .starting, task: (second + 4) / 5)]
      change(second, &services)
      return detector.note(services, at: start + .seconds(second)) != nil
    }
  }

  @Test("failures count once the databases and the other services are ready")
  func patience() {
    #expect(end { _, _ in } == 20)
    #expect(end { if $0 < 100 { $1 = [] } } == 120)
    #expect(end { $1.append(Self.service("cache", $0 < 100 ? .starting : .serving)) } == 160)
  }

  @Test("a task that starts slowly after failures is awaited")
  func recovers() {
    #expect(end { if $0 > 15 { $1 = [Self.service("web", .starting, task: 99)] } } == nil)
  }

  @Test(
    "a rollout that may still roll back decides by itself", arguments: [(1, nil), (2, 20)] as [(Int, Int?)])
  func rollout(failures: Int, second: Int?) {
    #expect(
      end { $1[0].rollout = RolloutStatus(phase: .updating, from: 0, to: 1, failures: failures) } == second)
  }
}
