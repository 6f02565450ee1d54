import Cluster

/// The first line of every file that Tercet writes.
let header = "# Written by tercetd, which overwrites it."

/// HAProxy's configuration file: the same text for the same input.
///
///     published port ──┐                      ┌─▶ this node's tasks
///     host on port 443 ┤                      │
///     service address ─┼─▶ relay ─▶ router ───┼─▶ a peer's gateway, own zone first
///     peer ────────────┘                      └─▶ a peer's published port
///
/// The frontends on the left set `sess.route`, `sess.mode` (`http` or `tcp`) and `txn.hops`. The relay opens a
/// local connection to the router for every request, which works around three limits of HAProxy 2.6:
///
/// - A backend has one retry counter. The relay counts repeated requests, the router failed connections.
/// - If a server dies during any but the first request of a connection, HAProxy closes the client's connection
///   without a response, and clients then repeat the request. To the router every request is the first.
/// - After a reload the old worker runs no checks and refuses changes of servers. Its relay reaches the router
///   of the current worker.
///
/// Generated names contain a colon, which no name in a `Balancing` does. `README.md` lists the sections and variables.
struct Rendering {
  var balancing: Balancing
  let configuration: LoadBalancer.Configuration
  /// A random number with which other nodes authenticate the requests they forward to a published port.
  let token: Int
  /// Initial values of process-wide variables.
  var variables: [String: Int] = [:]
  var hold = HoldSettings()
  var hasIPv6 = kernelHasIPv6
  var parts = RenderedParts()
  /// The text is only hashed.
  private(set) var isForLayout = false

  static let layoutVariable = "proc.layout"
  static let tokenVariable = "proc.token"

  var text: String { text(layout: layout) }

  func text(layout: Int) -> String {
    let own = [Self.layoutVariable: layout, Self.tokenVariable: token]
    return text(variables: variables.merging(own) { $1 })
  }

  /// A fingerprint of everything that only a reload can change.
  var layout: Int {
    var bare = self
    bare.balancing = balancing.withoutTasks
    bare.hold = HoldSettings()
    bare.isForLayout = true
    return fingerprint(bare.text(variables: [:]))
  }

  private func text(variables: [String: Int]) -> String {
    var sections = [header, global(variables), defaults]
    sections += balancing.published.map(frontend) + httpsSections
    if let routing = balancing.routing {
      sections += [serviceFrontend(routing), peerFrontend(routing), statusFrontend(routing)]
      sections += routing.peers.flatMap { [reportCheck(of: $0)] + forwardBackends(of: $0) }
      sections += [reachablePeers(routing)] + awaitedPeers.flatMap(awaitBackends) + purgerCheck
      sections += roleSections + balancing.databases.map(backends)
      if let probe = routing.probe { sections += backends(of: probe) }
    }
    if !balancing.isEmpty {
      sections += relays + [router, unavailable, loadTable, timingTable] + Mode.allCases.map(holdBackend)
      sections += routes.map(backends)
    }
    return sections.joined(separator: "\n\n") + "\n"
  }

  /// There is no `hard-stop-after`: it would close database sessions after an unrelated deploy.
  private func global(_ variables: [String: Int]) -> String {
    section("global") {
      "stats socket \(configuration.adminSocket) mode 600 level admin expose-fd listeners"
      if let user = configuration.user {
        "user \(user)"
        "group \(user)"
      }
      "nbthread \(configuration.threads)"
      // 64 KiB of headers, their index, and room to add some.
      "tune.bufsize 81920"
      "tune.http.maxhdr 1024"
      // An HTTP/2 client sends one window for each round trip, by default 64 KiB. From 3.1 on, HAProxy adapts it.
      ".if !version_atleast(3.1)"
      "tune.h2.initial-window-size \(1 << 20)"
      ".endif"
      // After a reload every server counts as up until its first check.
      "max-spread-checks 50ms"
      holdVariables
      "set-var \(Self.graceVariable) int(\(graceSeconds))"
      for (name, value) in variables.sorted(by: <) { "set-var \(name) int(\(value))" }
    }
  }

  private var defaults: String {
    section("defaults") {
      "mode tcp"
      "balance roundrobin"
      "timeout connect \(configuration.timeouts.connectSeconds)s"
      "timeout client \(configuration.timeouts.clientSeconds)s"
      "timeout server \(configuration.timeouts.serverSeconds)s"
      "timeout http-request \(configuration.timeouts.requestSeconds)s"
      "timeout queue 10s"
      "timeout check 1s"
      "option redispatch 1"
      "retries 3"
      // Frontends can only inherit this. HAProxy 2.6 looks for it before it has chosen a backend.
      "option abortonclose"
      "option tcpka"
      for side in ["cli", "srv"] {
        "\(side)tcpka-idle 30s"
        "\(side)tcpka-intvl 10s"
        "\(side)tcpka-cnt 3"
      }
    }
  }

  func backend(_ name: String, _ mode: Mode, @Lines _ body: () -> [String]) -> String {
    let timeouts = configuration.timeouts
    return section("backend \(name)") {
      "mode \(mode)"
      // Otherwise each hop holds back a part of a streamed response for 200 ms.
      if mode == .http { "option http-no-delay" }
      if mode == .http { acceptInvalid("response") }
      if mode == .tcp { "no option abortonclose" }
      "timeout tunnel \(mode == .http ? timeouts.webSocketSeconds : timeouts.tcpIdleSeconds)s"
      body()
    }
  }

  /// An abstract Unix socket of this HAProxy. Unlike a path, it needs no directory that the workers may enter.
  func localSocket(_ role: String) -> String {
    "abns@tercet-\(role)-\(fingerprint(configuration.adminSocket))"
  }
}

/// HAProxy's proxy modes.
enum Mode: CaseIterable { case http, tcp }

func endpoint(_ address: String, _ port: Int) -> String {
  address.contains(":") ? "[\(address)]:\(port)" : "\(address):\(port)"
}

/// 63 bits of FNV-1a. Unlike `Hasher` it is the same in every process.
func fingerprint(_ text: String) -> Int { Int(fnv1a(text.utf8, as: UInt64.self) >> 1) }

extension Balancing {
  var isEmpty: Bool { frontends.isEmpty && routing == nil }

  /// The frontends with a port of their own.
  var published: [Frontend] { frontends.filter { $0.port != 0 } }

  fileprivate var withoutTasks: Balancing {
    var result = self
    for index in frontends.indices { result.frontends[index].servers = [] }
    for index in (routing?.services ?? []).indices { result.routing?.services[index].servers = [] }
    return result
  }
}
