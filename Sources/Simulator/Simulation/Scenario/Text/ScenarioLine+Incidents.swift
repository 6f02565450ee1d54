import Cluster
import Timing

/// The first word of an incident.
enum Verb: String, CaseIterable {
  case cut, isolate, heal, link, clog, flap, internet
  case kill, stop, start, pause, resume, freeze, thaw, reboot, poweroff, wipe, snapshot, revert, recover,
    install
  case disk, clock, docker, container, image, postgres, varnish, haproxy, firewall, clients, file, repository
  case spike, restore, label, shutdown
  case rollback
  case rollbackStack = "rollback-stack"
  case redeploy
  case takeOver = "take-over"
  case restartService = "restart-service"
  case deploy, scale, promote, purge, drain, activate, forget, replace, add, remove, release, network,
    database, volume, stack, cluster, operation, tolerance, route, exports
  case admin, deployer
  case mount, shared
}

enum ClockFault: String, CaseIterable {
  case jump, drift, wall
}

extension EngineFault {
  enum Word: String, CaseIterable {
    case down, up, slow, failing, full, prune
    case healthy
    case slowStart = "slow-start"
    case halfDone = "half-done"
    case answersTwice = "answers-twice"
    case noLogin = "no-login"
    case stalledPulls = "stalled-pulls"

    var takesTime: Bool { self == .slow || self == .slowStart }

    func fault(time: Duration) -> EngineFault {
      switch self {
      case .down: .down
      case .up: .up
      case .slow: .slow(time)
      case .slowStart: .slowStart(time)
      case .failing: .failing
      case .halfDone: .halfDone
      case .answersTwice: .answersTwice
      case .full: .full
      case .prune: .prune
      case .noLogin: .noLogin
      case .stalledPulls: .stalledPulls
      case .healthy: .healthy
      }
    }
  }
}

extension ScenarioLine {
  /// `kill @leader; cut a->b`: the rest of the line.
  mutating func incidents() throws(ScenarioError) -> [(incident: Incident, column: Int)] {
    var incidents: [(incident: Incident, column: Int)] = []
    repeat {
      let column = column
      incidents.append((try incident(), column))
    } while skipSeparator()
    try finish()
    return incidents
  }

  private mutating func incident() throws(ScenarioError) -> Incident {
    let verb: Verb = try choice("a fault, its end or a request")
    switch verb {
    case .cut, .link, .clog, .flap: return try networkIncident(verb)
    case .isolate: return .isolate(try target())
    case .heal: return try healing()
    case .internet: return .internet(try target(), try choice("a state of the internet connection"))
    case .kill: return .kill(try target())
    case .stop: return .stop(try target())
    case .start: return .start(try target())
    case .pause: return .pause(try target())
    case .resume: return .resume(try target())
    case .freeze: return .freeze(try target())
    case .thaw: return .thaw(try target())
    case .spike: return .spike(try target(), try duration())
    case .reboot: return try reboot()
    case .shutdown: return .shutDown(try target())
    case .poweroff: return .powerOff(try target())
    case .wipe: return .wipe(try target())
    case .snapshot: return .snapshot(try target())
    case .revert: return .revert(try target(), try choice("the part that is reverted"))
    case .recover: return .recover(try target())
    case .install: return .install(try target(), try program())
    case .disk: return try diskIncident()
    case .clock: return try clockIncident()
    case .docker: return .docker(try target(), try engineFault())
    case .container: return .container(try target(), try choice("a fault of the container"))
    case .image: return .image(try image(), try choice("a behaviour of the image's containers"))
    case .postgres: return .postgres(try target(), try choice("a fault of the server"))
    case .varnish: return .varnish(try target(), try choice("a fault of the cache"))
    case .haproxy: return .haproxy(try target(), try choice("a fault of the load balancer"))
    case .firewall: return .firewall(try target(), try choice("a fault of the firewall"))
    case .clients: return .clients(try target(), try choice("a fault of the clients' connections"))
    case .file: return .file(try target(), try choice("a state of the bound file"))
    case .mount: return .mount(try target(), try choice("a fault of the mounts"))
    case .repository: return .repository(try choice("a state of the repository"))
    case .restore: return .restore(try target())
    case .admin, .deployer, .shared: return try request(verb)
    case .label, .redeploy, .rollback, .rollbackStack, .restartService, .takeOver, .tolerance, .route,
      .exports:
      return try request(verb)
    case .deploy, .scale, .promote, .purge, .drain, .activate, .forget, .replace, .add, .remove, .release,
      .network, .database, .volume, .stack, .cluster, .operation:
      return try request(verb)
    }
  }

  // MARK: Network

  private mutating func networkIncident(_ verb: Verb) throws(ScenarioError) -> Incident {
    let link = try link()
    switch verb {
    case .cut: return .cut(link.from, link.to, link.direction)
    case .link: return .link(link.from, link.to, link.direction, try quality())
    case .clog: return .clog(link.from, link.to, link.direction, try duration())
    default:
      guard link.direction == .bothWays else {
        throw error(at: column, "a flapping link is cut both ways", remedy: "write `<->`")
      }
      try keyword("every")
      let every = try duration()
      try keyword("for")
      return .flap(link.from, link.to, every: every, for: try duration())
    }
  }

  /// `heal a<->b`, `heal a`
  private mutating func healing() throws(ScenarioError) -> Incident {
    var ahead = self
    _ = try ahead.target()
    guard !ahead.isAtArrow else {
      let link = try link()
      guard link.direction == .bothWays else {
        throw error(at: column, "a link is healed both ways", remedy: "write `<->`")
      }
      return .healLink(link.from, link.to)
    }
    return .heal(try target())
  }

  /// `delay 2ms~1ms loss 0.1% duplicate 1% reorder 5%`: at least one of them, in this order.
  mutating func quality() throws(ScenarioError) -> LinkQuality {
    var quality = LinkQuality.usual
    let start = column
    if skip("delay") {
      let word = try word("a delay such as 2ms or 2ms~1ms")
      let parts = word.text.split(separator: "~", maxSplits: 1, omittingEmptySubsequences: false)
      quality.delay = try duration(parts[0], at: word.column, allowsZero: true)
      quality.jitter =
        parts.count == 1
        ? .zero : try duration(parts[1], at: word.column + parts[0].count + 1, allowsZero: true)
    }
    if skip("loss") { quality.lost = try percentage() }
    if skip("duplicate") { quality.duplicated = try percentage() }
    if skip("reorder") { quality.reordered = try percentage() }
    guard column != start else {
      throw unexpected("`delay`, `loss`, `duplicate` or `reorder`, in this order")
    }
    return quality
  }

  // MARK: Machines

  private mutating func reboot() throws(ScenarioError) -> Incident {
    let target = try target()
    try keyword("down")
    return .reboot(target, down: try duration())
  }

  private mutating func diskIncident() throws(ScenarioError) -> Incident {
    let target = try target()
    if skip("latency") { return .diskLatency(target, try duration()) }
    return .disk(target, try choice("a fault of the disk"))
  }

  private mutating func clockIncident() throws(ScenarioError) -> Incident {
    let target = try target()
    let fault: ClockFault = try choice("a fault of the clock")
    switch fault {
    case .jump: return .clockJump(target, try signedDuration(allowsBack: false))
    case .drift: return .clockDrift(target, partsPerMillion: try drift())
    case .wall: return .wallClock(target, try signedDuration(allowsBack: true))
    }
  }

  /// Reads a drift such as `-300ppm`, `+200ppm`, `0ppm`; clocks that are off by more than a tenth are broken
  /// otherwise.
  private mutating func drift() throws(ScenarioError) -> Int {
    let expected = "a drift such as -300ppm, at most 100000ppm"
    let word = try word(expected)
    let sign = word.text.prefix { $0 == "+" || $0 == "-" }
    let digits = word.text.dropFirst(sign.count).prefix { $0.isASCIIDigit }
    guard sign.count <= 1, word.text.dropFirst(sign.count + digits.count) == "ppm",
      let parts = Quantity.count(digits), parts <= 100_000
    else { throw error(at: word.column, expected: expected, found: "`\(word.text)`") }
    return sign == "-" ? -Int(parts) : Int(parts)
  }

  // MARK: Services

  private mutating func engineFault() throws(ScenarioError) -> EngineFault {
    let word: EngineFault.Word = try choice("a fault of the engine")
    return word.fault(time: word.takesTime ? try duration() : .zero)
  }

  /// Reads an image, such as `shop:2`.
  private mutating func image() throws(ScenarioError) -> String {
    let expected = "an image with its tag such as shop:2"
    let word = try word(expected)
    let parts = word.text.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count == 2, !parts.contains("") else {
      throw error(at: word.column, expected: expected, found: "`\(word.text)`")
    }
    return word.text
  }

  // MARK: Operators

  private mutating func request(_ verb: Verb) throws(ScenarioError) -> Incident {
    let operation = try operation(verb)
    return .operate(operation, via: skip("via") ? try target() : nil)
  }

  private mutating func operation(_ verb: Verb) throws(ScenarioError) -> Operation {
    switch verb {
    case .deploy:
      try keyword("image")
      let image = try image()
      try keyword("order")
      let order: OrderWord = try choice("the order of a rollout")
      let pauses = skip("on-failure")
      if pauses { try keyword("pause") }
      return .deploy(image: image, order: order == .startFirst ? .startFirst : .stopFirst, pauses: pauses)
    case .scale: return .scale(try count("a number of tasks", in: 0...1_000))
    case .redeploy:
      try keyword("replicas")
      return .redeploy(replicas: skip("none") ? nil : try count("a number of tasks", in: 0...1_000))
    case .purge:
      let path = try word("a path such as /about")
      guard path.text.first == "/" else {
        throw error(at: path.column, expected: "a path that begins with `/`", found: "`\(path.text)`")
      }
      if skip("by") { return .purgeBy(try choice("a way of purging"), path: path.text) }
      let pages = skip("pages") ? try count("a number of pages", in: 1...10_000) : nil
      return .purge(path: path.text, pages: pages)
    case .tolerance: return .tolerance(try tolerance())
    case .rollback: return .rollBack
    case .rollbackStack: return .rollBackStack
    case .restartService: return .restart
    case .takeOver: return .takeOver(try target())
    case .drain:
      let node = try target()
      return skip("move-volumes") ? .evacuate(node) : .drain(node)
    case .activate: return .activate(try target())
    case .forget: return .forget(try target())
    case .label:
      let node = try target()
      if skip("cleared") { return .label(node, isExcluded: false) }
      try keyword("excluded")
      return .label(node, isExcluded: true)
    case .replace: return .replace(try target())
    case .add: return .add(try target())
    case .remove: return .remove(try target())
    case .release: return .release
    case .volume: return try volumeOperation()
    case .stack: return .stack(try stackOperation())
    case .database:
      return .database(
        try choice("an operation on the database"), of: isAtArgument ? try knownDatabase() : nil)
    case .cluster:
      let request: ClusterRequest = try choice("an operation on the cluster")
      return .cluster(request, of: request.namesStack && isAtArgument ? try partName(of: "stack") : nil)
    case .operation:
      try keyword("cancel")
      return .cancel(
        isAtArgument ? try choice("a kind of operation", ClusterOperation.Kind.self).rawValue : nil)
    case .shared: return .shared(try choice("a request about shared volumes"))
    case .exports: return .exports(try choice("a request about the cluster's backup"))
    case .admin, .deployer: return .team(try teamRequest(by: verb))
    case .route: return .route(try choice("a change of the routes"))
    case .network: return .network(try choice("a change of the cluster network"))
    default: return .promote
    }
  }

  mutating func tolerance() throws(ScenarioError) -> Duration {
    let column = column
    let time = try duration()
    guard (Tolerance.shortest...Tolerance.longest).contains(Tolerance(time)) else {
      throw error(
        at: column, expected: "a tolerance from \(Tolerance.shortest) to \(Tolerance.longest)",
        found: "`\(Quantity.text(time))`")
    }
    return time
  }

  private mutating func knownDatabase() throws(ScenarioError) -> String {
    let name = try word("a database")
    let known = Scenario.databases + [ExampleStack.staging]
    guard known.contains(name.text) else { throw unknown(name, expected: "a database", among: known) }
    return name.text
  }

  private enum OrderWord: String, CaseIterable {
    case startFirst = "start-first"
    case stopFirst = "stop-first"
  }
}
