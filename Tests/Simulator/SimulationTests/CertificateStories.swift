import Cluster
import Manager
import Raft
import Testing

@testable import Simulation

@Suite("Certificates in the whole cluster")
struct CertificateStories {
  private static func stack(image: String = "example/shop:1") -> Stack {
    var stack = Shop.stack(image: image, update: UpdatePolicy(failureAction: .rollBack, order: .startFirst))
    stack.certificates = [
      CertificateSpecification(
        name: "site", domains: ["www.shop.test"], email: "a@shop.test", directory: "https://issuer.test/dir")
    ]
    stack.services[0].template.secrets = stack.certificateFiles.map { SecretMount($0, target: "/\($0.name)") }
    return stack
  }

  private static func deployed(seed: UInt64, lifetime: Int, isDown: Bool = false) -> ClusterSimulation {
    var simulation = ClusterSimulation.settled(seed: seed)
    simulation.run(within: .seconds(20)) { $0.leader == 2 && $0.newestState?.featureLevel == .current }
    simulation.issuer = IssuerModel(lifetime: .seconds(lifetime))
    simulation.issuer?.isDown = isDown
    simulation.submit(.deploy(stack()), to: 0)
    return simulation
  }

  @Test(
    "renewals reach every task through crashes, cuts and failed updates",
    arguments: 1...4 as ClosedRange<UInt64>)
  func renews(seed: UInt64) {
    var simulation = Self.deployed(seed: seed, lifetime: 30)
    var dice = SplitMix64(seed: seed)
    simulation.inject(.image("example/shop:2", .broken))
    for round in 0..<4 {
      #expect(simulation.run(within: .seconds(60)) { $0.certificate?.order != nil })
      let machine = Int.random(in: 0..<3, using: &dice)
      simulation.run(for: .milliseconds(Int.random(in: 0..<3_500, using: &dice)))
      switch (round + Int(seed)) % 3 {
      case 0:
        simulation.kill(machine)
        simulation.run(for: .milliseconds(Int.random(in: 100..<4_000, using: &dice)))
        simulation.start(machine)
      case 1:
        simulation.cut(machine)
        simulation.run(for: .seconds(6))
        simulation.heal()
      default: simulation.submit(.deploy(Self.stack(image: "example/shop:2")), to: machine)
      }
      let serial = simulation.issuer?.committed ?? 0
      let isRenewed = simulation.run(within: .seconds(120)) { $0.servedSerials.min() ?? 0 > serial }
      #expect(isRenewed, "round \(round): \(simulation.servedSerials) after \(serial)")
    }
    #expect(simulation.violation == nil)
  }

  @Test("a failing issuer is asked by each manager in turn, and a new leader keeps the delay")
  func backsOff() {
    var simulation = Self.deployed(seed: 7, lifetime: 90 * 86_400, isDown: true)
    #expect(simulation.run(within: .seconds(20)) { $0.certificate?.failures == 1 })
    #expect(simulation.certificate?.failedNode == "c")
    for _ in 0..<3 {
      simulation.kill(2)
      simulation.run(for: .seconds(3))
      simulation.start(2)
      simulation.run(for: .seconds(4))
    }
    #expect(simulation.issuer?.placed.count == 1)
    #expect(simulation.run(within: .seconds(20)) { $0.certificate?.failures == 2 })
    #expect(simulation.certificate?.failedNode == "a" && simulation.servedSerials == [0, 0])
    simulation.issuer?.isDown = false
    simulation.submit(.certificate("example/site", .renew), to: 0)
    #expect(simulation.run(within: .seconds(30)) { $0.servedSerials == [1, 1] })
    #expect(simulation.issuer?.placed.count == 3 && simulation.violation == nil)
  }

  @Test("a domain that no longer leads here does not make the other expire, and returns when it does")
  func strayDomain() {
    var simulation = Self.deployed(seed: 9, lifetime: 120)
    var stack = Self.stack()
    stack.certificates?[0].domains.append("old.shop.test")
    #expect(simulation.run(within: .seconds(30)) { $0.certificate?.issued != nil })
    simulation.submit(.deploy(stack), to: 0)
    #expect(simulation.run(within: .seconds(30)) { $0.certificate?.issued?.domains.count == 2 })
    simulation.issuer?.strayDomains = ["old.shop.test"]
    let hasExpired = simulation.run(within: .seconds(240)) {
      $0.certificate?.issued?.notAfterMilliseconds ?? 0 < $0.wallMilliseconds(of: 0)
    }
    #expect(!hasExpired && simulation.certificate?.missingDomains == ["old.shop.test"])
    simulation.issuer?.strayDomains = []
    #expect(simulation.run(within: .seconds(20)) { $0.certificate?.isAsSpecified == true })
    #expect(simulation.certificate?.failures == 0 && simulation.violation == nil)
  }

  @Test("a name that arrives during the back-off gets its certificate at once, also from a new leader")
  func lateName() {
    var simulation = Self.deployed(seed: 13, lifetime: 90 * 86_400)
    simulation.issuer?.strayDomains = ["www.shop.test"]
    #expect(simulation.run(within: .seconds(60)) { $0.certificate?.failures == 2 })
    simulation.kill(2)
    simulation.issuer?.strayDomains = []
    #expect(simulation.run(within: .seconds(20)) { $0.certificate?.issued != nil })
    #expect(simulation.issuer?.placed.count == 3 && simulation.violation == nil)
  }

  @Test("twelve certificates share an account through a change of leader, and share its successor")
  func oneAccount() {
    var simulation = Self.deployed(seed: 10, lifetime: 90 * 86_400)
    var stack = Stack(name: "many", services: [Service(name: "web", template: TaskTemplate(image: "web:1"))])
    stack.certificates = (10...20).map {
      CertificateSpecification(
        name: "c\($0)", domains: ["c\($0).test"], email: "a@shop.test", directory: "https://issuer.test/dir")
    }
    simulation.submit(.deploy(stack), to: 0)
    simulation.run(within: .seconds(10)) { $0.newestState?.certificates.count == 12 }
    simulation.kill(2)
    let isIssued = simulation.run(within: .seconds(90)) {
      $0.newestState?.certificates.values.count(where: \.isAsSpecified) == 12
    }
    let accounts = simulation.issuer?.accounts ?? []
    let serial = simulation.certificate?.issued?.serial
    #expect(isIssued && accounts.count == 1)
    simulation.issuer?.closedAccounts = accounts
    simulation.submit(.certificate("example/site", .renew), to: 0)
    #expect(simulation.run(within: .seconds(60)) { $0.certificate?.issued?.serial != serial })
    #expect(Set(simulation.newestState?.certificates.httpChallenges.map(\.thumbprint) ?? []).count == 1)
    #expect(simulation.issuer?.accounts.count == 2 && simulation.violation == nil)
  }

  @Test("no order comes before the time that the issuer gave")
  func retryAfter() {
    var simulation = Self.deployed(seed: 11, lifetime: 90 * 86_400)
    let end = simulation.now + .seconds(60)
    simulation.issuer?.busyUntil = end
    #expect(simulation.run(within: .seconds(75)) { $0.certificate?.issued != nil })
    #expect(simulation.issuer?.placed.count == 2 && simulation.violation == nil)
  }

  @Test("the first order waits for the load balancers, and no longer", arguments: [0, 25])
  func awaitsBalancers(seconds: Int) {
    var simulation = Self.deployed(seed: 12, lifetime: 90 * 86_400)
    if seconds > 0 {
      simulation.inject(.haproxy(.all, .failing))
      simulation.run(for: .seconds(seconds))
      #expect(simulation.issuer?.placed.isEmpty == true)
      simulation.inject(.haproxy(.all, .healthy))
    }
    #expect(simulation.run(within: .seconds(8)) { $0.certificate?.issued != nil })
    #expect(simulation.issuer?.placed.count == 1 && simulation.violation == nil)
  }

  @Test("the simulator objects to a sixth failed order in an hour")
  func checkObjects() {
    var simulation = Self.deployed(seed: 8, lifetime: 90 * 86_400, isDown: true)
    for _ in 0..<8 {
      simulation.run(for: .seconds(8))
      simulation.submit(.certificate("example/site", .renew), to: 0)
    }
    #expect(simulation.violation?.invariant == .certificateOrderedOnce)
  }
}

extension ClusterSimulation {
  fileprivate var certificate: CertificateState? { newestState?.certificates["example/site"] }

  /// The certificate of each running container.
  fileprivate var servedSerials: [Int] {
    machines.flatMap(\.containers.running).filter { $0.condition == .running }.compactMap {
      issuer?.mounted[$0.task]
    }
  }
}
