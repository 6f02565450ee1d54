import Cluster
import Manager
import Raft

/// An ACME issuer, the daemons' part in its orders, and the history that `Invariant.certificatesMoveForward` needs.
/// Serial numbers count up from 1, and self-signed certificates have 0.
struct IssuerModel: Sendable {
  struct Daemon: Sendable {
    var life: Int
    var orders: CertificateOrders
    var running: [(work: CertificateOrders.Work, ends: Instant)] = []
    var results: [(order: UInt64, intent: Intent)] = []
  }

  var lifetime: Duration
  var isDown = false
  /// Domains that do not lead to the cluster.
  var strayDomains: [String] = []
  /// No domain leads to the cluster before then.
  var domainsArriveAt = Instant.origin
  /// The accounts that have placed an order, by thumbprint, and those among them that the issuer has closed.
  var accounts: [String] = []
  var closedAccounts: [String] = []
  /// The issuer refuses orders until then, and says so in `Retry-After`.
  var busyUntil = Instant.origin
  /// The certificates that have been told to wait.
  var deferred: [String] = []
  var keysMade = 0
  var lastSerial = 0
  /// The start of each order that reached the issuer.
  var placed: [UInt64: Instant] = [:]
  /// For each certificate, the orders since its last success.
  var unsuccessful: [String: [Instant]] = [:]
  var daemons: [Int: Daemon] = [:]
  /// The serial in the log, and for each task the one that was there when the task was first seen.
  var committed = 0
  var committedAtPlacement: [TaskID: Int] = [:]
  /// The serial that each container started with.
  var mounted: [TaskID: Int] = [:]
  /// The example stack has routes, and no other certificate.
  var servesRoutes = false
  /// With routes, each container's service, and the name of its server at the port on which it listens.
  var listeners: Set<String> = []
  var handovers = HandoverHistory()
  var routeCertificates = RouteCertificateHistory()

  init(lifetime: Duration) { self.lifetime = lifetime }

  /// A recovery may have lost the account's key, orders, certificates and handovers.
  mutating func forgetOrders(after last: Index) {
    accounts = []
    placed = [:]
    committed = 0
    committedAtPlacement = [:]
    handovers.targets = [:]
    routeCertificates.loseEntries(after: last)
  }
}

extension ExampleStack {
  /// A proxy on every node, which each new certificate restarts.
  static var certificateStack: Stack {
    var stack = Stack(name: "tls", services: [])
    stack.certificates = [
      CertificateSpecification(
        name: "site", domains: ["www.shop.test"], email: "a@shop.test", directory: "https://issuer.test/dir")
    ]
    var template = TaskTemplate(image: "proxy:1")
    template.ports = [Port(target: 443, published: 443)]
    template.secrets = stack.certificateFiles.map { SecretMount($0, target: "/\($0.name)") }
    let update = UpdatePolicy(monitor: .seconds(1), order: .startFirst)
    stack.services = [Service(name: "proxy", template: template, mode: .global, update: update)]
    return stack
  }
}

extension ClusterSimulation {
  /// Does what `CertificateOrdering` does in the daemon.
  mutating func runOrders(on index: Int) {
    let local = machines[index].clock.local(at: now)
    guard issuer != nil, !machines[index].isPaused,
      let view = machines[index].process?.read({ $0.view(at: local) })
    else { return }
    guard view.isCurrent else { return }
    let life = machines[index].life
    var daemon = IssuerModel.Daemon(life: life, orders: CertificateOrders(node: view.node))
    if let known = issuer?.daemons[index], known.life == life { daemon = known }
    for work in daemon.orders.take(from: view.state) {
      if !work.isInterrupted { place(work) }
      daemon.running.append((work, now + Duration.seconds(work.isInterrupted ? 0 : 3)))
    }
    let time = now
    for (work, ends) in daemon.running where ends <= time {
      let change = result(of: work, on: index)
      daemon.results.append((work.order, Intent.certificate(work.certificate.name, change)))
    }
    let open = view.state.certificates.values.compactMap { $0.order?.id }
    daemon.running.removeAll { $0.ends <= time || !open.contains($0.work.order) }
    daemon.results.removeAll { !open.contains($0.order) }
    issuer?.daemons[index] = daemon
    for (_, intent) in daemon.results { submit(intent, to: index) }
    var made: [FirstKeys] = []
    for certificate in view.state.certificates.values where view.leadership.isLeader {
      if let awaited = certificate.awaitedChallenge,
        unanswered(awaited.domains, of: certificate).isEmpty
      {
        submit(.certificate(certificate.name, .arrive), to: index)
      }
      guard view.state.tls.needsKeys(certificate) else { continue }
      issuer?.keysMade += 1
      let keys = CertificateKeys(
        accountKey: SecretContent([1]), thumbprint: "account-\(issuer?.keysMade ?? 0)",
        bundle: bundle(serial: 0, for: certificate, on: index))
      made.append(FirstKeys(certificate: certificate.name, keys: keys))
    }
    for intent in view.state.intents(storing: made) { submit(intent, to: index) }
  }

  private mutating func place(_ work: CertificateOrders.Work) {
    noteOutsideEffect("orders a certificate")
    guard var model = issuer else { return }
    let time = now
    if model.placed.updateValue(time, forKey: work.order) != nil {
      violate(.certificateOrderedOnce, "order \(work.order) reaches the issuer twice")
    }
    let name = work.certificate.name
    let account = work.certificate.thumbprint ?? ""
    let recent = model.unsuccessful[name, default: []].filter { time - $0 < Duration.seconds(3_600) } + [time]
    model.unsuccessful[name] = recent
    // Only after an arrival may orders use the attempts that the issuer gives back, one every 12 minutes.
    let regained =
      work.certificate.failuresAtArrival == nil ? 0 : Int((time - recent[0]).milliseconds) / 720_000
    if recent.count > 5 + regained {
      violate(
        .certificateOrderedOnce, "a sixth order within an hour follows five that failed",
        unless: [.shortCertificate: model.lifetime < Duration.seconds(86_400)])
    }
    if time < model.busyUntil, model.deferred.contains(name) {
      violate(.certificateOrderedOnce, "\(name) is ordered before the time that the issuer gave")
    }
    if !model.accounts.contains(account) {
      if model.accounts.count > model.closedAccounts.count {
        violate(.certificateOrderedOnce, "\(name) opens a second account for the same contact")
      }
      model.accounts.append(account)
    }
    issuer = model
  }

  private mutating func result(of work: CertificateOrders.Work, on index: Int) -> CertificateChange {
    let certificate = work.certificate
    guard !work.isInterrupted, var model = issuer, !model.isDown else {
      return .fail(order: work.order, reason: "no certificate")
    }
    defer { issuer = model }
    var rejection = OrderRejection(reason: "no certificate")
    let failing = unanswered(certificate.orderedDomains, of: certificate)
    if model.closedAccounts.contains(certificate.thumbprint ?? "") {
      rejection.closedAccount = certificate.thumbprint
    } else if now < model.busyUntil {
      rejection.retryAfterMilliseconds = Int64((model.busyUntil - now).milliseconds) + 1_000
      model.deferred.append(certificate.name)
    } else if !failing.isEmpty {
      rejection.domains = failing
    } else {
      model.lastSerial += 1
      model.unsuccessful[certificate.name] = nil
      return .issue(order: work.order, bundle(serial: model.lastSerial, for: certificate, on: index))
    }
    return .failure(of: work.order, rejection)
  }

  /// The domains under which no load balancer answers the certificate's challenge.
  private func unanswered(_ domains: [String], of certificate: CertificateState) -> [String] {
    let isAnswered = machines.contains { machine in
      machine.isOn
        && machine.balancer.balancing.frontends.flatMap(\.challenges).contains {
          $0 == certificate.httpChallenge
        }
    }
    guard isAnswered, let issuer, issuer.domainsArriveAt <= now else { return domains }
    return domains.filter(issuer.strayDomains.contains)
  }

  private func bundle(serial: Int, for certificate: CertificateState, on index: Int) -> CertificateBundle {
    let content = SecretContent(Array("\(serial)".utf8))
    let time = wallMilliseconds(of: index)
    let leaf = LeafCertificate(
      domains: certificate.orderedDomains, directory: serial == 0 ? nil : certificate.specification.directory,
      serial: "\(serial)", issuedMilliseconds: time,
      notAfterMilliseconds: time + Int64(issuer?.lifetime.milliseconds ?? 1))
    return CertificateBundle(chain: content, key: content, leaf: leaf)
  }

  mutating func checkCertificates(in state: State) {
    if hasRoutes { issuer?.routeCertificates.note(state) }
    guard !hasRoutes, var model = issuer, let leaf = state.certificates.values.first?.leaf,
      let serial = Int(leaf.serial)
    else { return }
    if serial < model.committed {
      violate(.certificatesMoveForward, "certificate \(serial) replaces certificate \(model.committed)")
    }
    for task in state.tasks.keys where model.committedAtPlacement[task] == nil {
      model.committedAtPlacement[task] = model.committed
    }
    model.committed = serial
    issuer = model
  }

  /// Checks the certificate, for a task whose secrets are a certificate's chain and key.
  mutating func checkCertificate(of launch: TaskLaunch) {
    let serials = launch.secrets.compactMap { file in file.content.text.flatMap { Int($0) } }
    let least = issuer?.committedAtPlacement[launch.task.id] ?? 0
    if serials.count != 2 || serials[0] != serials[1] || serials[0] < least {
      violate(
        .certificatesMoveForward,
        "\(launch.task.containerName) starts with \(serials), although certificate \(least) was committed")
    }
    issuer?.mounted[launch.task.id] = serials.first
  }
}
