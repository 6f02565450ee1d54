import Cluster
import Control
import Raft
import Testing

@Suite("The leader's decisions about volumes' backups and moves")
struct VolumeDataTests {
  private var scene = Scene(nodes: ["a1", "b1"])
  private let store = ServiceName(stack: "shop", service: "store")
  private var run: BackupRun? { scene.state.volumes["shop/data"]?.backups.run }

  init() throws {
    scene.stampsProposals = true
    var service = Service(name: "store", template: TaskTemplate(image: "store:1"))
    service.template.mounts = [Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")]
    var stack = Stack(name: "shop", services: [service])
    let settings = BackupSettings(repository: "/backups", schedule: try Schedule("@yearly"))
    stack.volumes = [VolumeSpecification(name: "data", source: "shop_data", backup: settings)]
    stack.volumes?[0].procedure.stops = true
    stack.volumes?[0].procedure.timeLimit = .seconds(60)
    scene.accept(.raise(.current), .deploy(stack))
    scene.settle()
  }

  private mutating func complete(_ step: String?) {
    var report = VolumeStepReport(id: step ?? "")
    report.outcome = BackupOutcome(.succeeded, "")
    scene.volumeSteps = [report]
    scene.act()
  }

  @Test("the first backup begins after 30 s, and its stop ends at the time limit")
  mutating func timeLimit() {
    scene.act(after: .seconds(29))
    #expect(run == nil)
    scene.act(after: .seconds(2))
    complete(run?.stepID)
    scene.act()
    scene.act(after: .seconds(59))
    #expect(run?.phase == .lastPass && scene.state.tasks.isEmpty)
    scene.act(after: .seconds(2))
    scene.act()
    #expect(run == nil && scene.state.tasks(of: store).map(\.node) == ["a1"])
  }

  @Test("the last pass waits until the container has ended")
  mutating func orphan() {
    scene.accept(.volume(.backup("shop/data", .begin(BackupRequest(.backup)))))
    scene.orphans = scene.state.tasks.values.map {
      TaskReport(task: $0.id, name: $0.containerName, phase: .starting)
    }
    complete(run?.stepID)
    scene.act()
    #expect(run?.phase == .stopping)
    scene.orphans = []
    scene.act()
    #expect(run?.phase == .lastPass)
  }

  @Test("a move whose new node is lost while the service is stopped starts it on the old one")
  mutating func lostReceiver() {
    scene.accept(.volume(.move(store, to: "b1")))
    for _ in 1...2 { complete(scene.state.volumeMoves[store]?.stepID) }
    #expect(scene.state.tasks.isEmpty)
    scene.silence("b1")
    scene.pass(.seconds(31))
    scene.settle()
    #expect(scene.state.volumeMoves[store]?.outcome?.verdict == .failed)
    #expect(scene.state.tasks(of: store).map(\.node) == ["a1"])
  }
}
