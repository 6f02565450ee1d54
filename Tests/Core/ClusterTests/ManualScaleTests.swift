import Cluster
import Testing

@Suite("A manual scale and the next deploy")
struct ManualScaleTests {
  private var replica = Replica()

  init() { replica.accept(.raise(.minimum), .register(described("a"))) }

  /// - Parameter replicas: nil for a file without that key.
  private func file(replicas: Int?, image: String = "web:1") -> Stack {
    var service = Service(name: "web", template: TaskTemplate(image: image), mode: .replicated(replicas ?? 1))
    service.replicaOrigin = replicas == nil ? .unstated : nil
    return Stack(name: "shop", services: [service])
  }

  private var web: Service? { replica.state.services[shopWeb]?.specification }

  @Test(
    "the file's number counts, or else a scale above 0, or else 1; only an undone scale is reported",
    arguments: [
      (nil, 3, nil, 3, false), (2, 3, nil, 3, false), (2, nil, nil, 1, false), (nil, 0, nil, 1, true),
      (2, 3, 2, 2, true), (nil, 3, 3, 3, false), (2, nil, 4, 4, false), (0, nil, nil, 1, false),
    ] as [(Int?, Int?, Int?, Int, Bool)])
  mutating func deploy(first: Int?, scaled: Int?, second: Int?, result: Int, warns: Bool) {
    replica.accept(.raise(.current), .deploy(file(replicas: first)))
    if let scaled { replica.accept(.scale(shopWeb, replicas: scaled)) }
    let before = replica.state.services[shopWeb]
    #expect(replica.state.services.undoneScales(by: file(replicas: second)).count == (warns ? 1 : 0))
    let outcome = replica.apply(.deploy(file(replicas: second)))
    #expect(web?.mode == .replicated(result) && replica.state.services[shopWeb]?.revision == before?.revision)
    #expect((outcome == .unchanged) == (before?.specification.mode == .replicated(result)))
  }

  @Test("a scale outlasts updates, a rollback and an import, until a file names a number")
  mutating func outlasts() throws {
    replica.accept(.raise(.current), .deploy(file(replicas: nil)), .scale(shopWeb, replicas: 3))
    replica.accept(.deploy(file(replicas: nil, image: "web:2")), .rollBack(shopWeb))
    let exported = Stack(name: "shop", services: [try #require(web)])
    replica.accept(.remove(stack: "shop"), .deploy(exported), .deploy(file(replicas: nil, image: "web:3")))
    #expect(web?.mode == .replicated(3))
    replica.accept(.deploy(file(replicas: 3)), .deploy(file(replicas: nil)))
    #expect(web?.mode == .replicated(1))
  }

  @Test("a service that becomes a job does not keep its scale")
  mutating func job() {
    replica.accept(.raise(.current), .deploy(file(replicas: nil)), .scale(shopWeb, replicas: 3))
    var stack = file(replicas: nil)
    stack.services[0].job = Job(runsOnDeploy: true)
    stack.services[0].restart.condition = .none
    replica.accept(.deploy(stack))
    #expect(web?.mode == .replicated(1) && web?.replicaOrigin == nil)
  }

  @Test("a number from before the upgrade stays until a file has named one")
  mutating func upgrade() {
    replica.accept(.deploy(file(replicas: 1)), .scale(shopWeb, replicas: 3))
    #expect(web?.replicaOrigin == nil && Intent.deploy(file(replicas: nil)).understoodFrom > .minimum)
    let version = replica.state.version(ofService: shopWeb)
    replica.accept(.raise(.current))
    #expect(replica.state.services.undoneScales(by: file(replicas: 2)).isEmpty)
    for replicas in [nil, 3] {
      let outcome = replica.apply(.deploy(file(replicas: replicas)))
      #expect(outcome == .unchanged && replica.state.version(ofService: shopWeb) == version)
    }
    replica.accept(.deploy(file(replicas: nil)))
    #expect(web?.mode == .replicated(1))
  }
}
