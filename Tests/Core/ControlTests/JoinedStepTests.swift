import Cluster
import Control
import Testing
import Timing
import WireFormat

@Suite("Steps that many services take at once")
struct JoinedStepTests {
  private static func stack(of count: Int, image: String, job: Job? = nil) -> Intent {
    let services = (10..<10 + count).map { number in
      var service = Service(name: "s\(number)", template: TaskTemplate(image: image), mode: .replicated(0))
      service.job = job
      return service
    }
    return .deploy(Stack(name: "shop", services: services))
  }

  private func updating(_ count: Int, level: FeatureLevel = .current) -> Scene {
    var scene = Scene(nodes: ["a1", "b1"], holdsImages: true, level: level)
    scene.accept(Self.stack(of: count, image: "web:1"), Self.stack(of: count, image: "web:2"))
    return scene
  }

  @Test("many rollouts complete in one entry, and a few in one each", arguments: [(8, 8), (9, 1), (50, 1)])
  func rollouts(services: Int, entries: Int) throws {
    var scene = updating(services)
    let intents = scene.act()
    #expect(intents.count == entries)
    #expect(scene.state.services.values.allSatisfy { $0.rollout?.phase == .completed })
    for intent in intents { #expect(try Intent(decoding: intent.encoded()) == intent) }
  }

  @Test("during an upgrade each rollout has its own entry")
  func earlierLevel() {
    var scene = updating(9, level: .minimum)
    #expect(scene.act().count == 9)
  }

  @Test("no rollout completes if one service has moved on, and the next pass completes all")
  func outdatedDecision() throws {
    var scene = updating(9)
    let intents = scene.reconcile()
    scene.accept(.restart(ServiceName(stack: "shop", service: "s18")))
    let services = scene.state.services
    let outcome = scene.apply(try #require(intents.first))
    #expect(outcome.isRefused)
    #expect(scene.state.services == services)
    scene.act()
    #expect(scene.state.services.values.allSatisfy { $0.rollout?.phase == .completed })
  }

  @Test("many schedules begin in one entry")
  func schedules() throws {
    var job = Job()
    job.schedule = try Schedule("@yearly")
    var scene = Scene(nodes: ["a1", "b1"])
    scene.accept(Self.stack(of: 9, image: "job:1", job: job))
    let intents = scene.act()
    #expect(intents.count == 1)
    #expect(scene.reconcile() == [])
    for intent in intents { #expect(try Intent(decoding: intent.encoded()) == intent) }
  }
}
