import Cluster

// Port 443 for the services with `tercet.route`, and the redirect on port 80. From the relay on, their requests take
// the path of a published port. The text does not depend on the certificates: see `CertificateStore`.
//
// The streams of an HTTP/2 connection share a session and may be for several hosts. So the request's host decides,
// not the handshake's, and all variables belong to the transaction.

extension Rendering {
  static let httpsFrontendName = "tercet:https"
  static let httpsPort = 443
  /// Leads to the current worker's HTTPS frontend, without TLS.
  private static let reentry = "tercet:reentry"

  /// TLS 1.2 gets only ciphers like those of 1.3: with forward secrecy and authenticated encryption. There are no
  /// session tickets, because their key would live as long as the worker.
  static let tlsOptions =
    "ssl-min-ver TLSv1.2 no-tls-tickets ciphers ECDHE+AES128+AESGCM:ECDHE+AESGCM:ECDHE+CHACHA20"

  /// The page for `http-request return` and `http-error`.
  static let unavailablePage =
    page(503, "This site is temporarily unavailable. Please try again in a moment.")
    + " \(unavailableHeaders)"
  static let unavailableHeaders = "hdr retry-after 5 hdr proxy-status \(unavailableStatus)"

  static func page(_ status: Int, _ text: String) -> String {
    "status \(status) content-type text/plain string \"\(text)\\n\" hdr cache-control no-store"
  }

  var httpsSections: [String] {
    guard !balancing.routed.isEmpty else { return [] }
    let frontend = section("frontend \(Self.httpsFrontendName)") {
      "mode http"
      httpsBind
      "bind \(localSocket("https")) accept-proxy"
      acceptProxyProtocol()
      httpOptions
      // A new connection costs a handshake.
      keepAlive
      accessLog(name: "%[var(txn.site)] https", unless: "{ stopping }")
      // A replaced worker's routes may be out of date.
      "http-request allow if { stopping }"
      identifyVisitor
      answerPing
      // A proxy in front may redirect the issuer to HTTPS.
      answer(balancing.frontends.flatMap(\.challenges))
      findHost
      // A browser that has reused another host's connection then opens a new one.
      respond("return \(Self.page(421, "There is no site with this name here."))", if: "!routed_host")
      "http-request set-var(txn.site) var(txn.host)"
      chooseRoute
      refuseRoutedPurges
      routeRules
      visitorHeaders
      Set(balancing.routed.flatMap(ingressHandover)).sorted()
      "unique-id-format %[var(txn.route)]/http/0"
      useHalfCloseRelay(if: "!METH_GET { var(txn.route) -m found }")
      useCompressingRelay
      "use_backend tercet:relay:http if { var(txn.route) -m found }"
      "default_backend \(Self.reentry)"
    }
    let reentry = backend(Self.reentry, .http) {
      "option http-server-close"
      "http-reuse never"
      "server tercet:https \(localSocket("https")) send-proxy-v2"
    }
    return [frontend, reentry]
  }

  /// The rules for port 80, after the challenges. Unlike 301, 308 keeps a request's method and body.
  @Lines var redirectToHTTPS: [String] {
    if !balancing.routed.isEmpty {
      if isBehindProxy { keepAlive }
      answerPing
      findScheme
      // The HTTPS frontend logs these.
      "http-request set-log-level silent if was_https"
      "http-request allow if was_https"
      identifyVisitor
      findHost
      "http-request set-var(txn.target) pathq"
      // A CDN whose cache key lacks the scheme would give the redirect to HTTPS visitors too.
      respond(
        "return status 308 hdr location https://%[var(txn.host)]%[var(txn.target)] hdr cache-control private",
        if: "routed_host")
    }
  }

  /// The rules for the requests that `redirectToHTTPS` lets pass.
  @Lines func useHTTPSFrontend(from frontend: Balancing.Frontend) -> [String] {
    if frontend.name == Balancing.Frontend.challengesOnly, !balancing.routed.isEmpty {
      "use_backend \(Self.reentry) if was_https"
    }
  }

  /// The rules for the backend that gets the requests which no node has a task for.
  @Lines var showUnavailablePage: [String] {
    if !balancing.routed.isEmpty {
      acl("routed var(sess.route) -m str", balancing.routed.map { Route($0).id })
      awaitBodyForOwnPage
      // HAProxy takes a rule's answer for a normal one, and would not log it as a failure.
      "http-request set-log-level err if routed"
      "http-request return \(Self.unavailablePage) if routed"
    }
  }

  /// One line for all addresses, because each line loads all certificates.
  private var httpsBind: String {
    let ingress = Set(balancing.routed.flatMap(uncoveredIngressAddresses)).sorted()
    let own = configuration.bind.map { [$0] } ?? (hasIPv6 ? ["0.0.0.0", "::"] : ["0.0.0.0"])
    let addresses = (own + ingress).map { endpoint($0, Self.httpsPort) }.joined(separator: ",")
    let sockets = configuration.bind == nil ? " v6only" : ingress.isEmpty ? "" : " transparent"
    let list = CertificateStore.list(in: configuration.certificateDirectory)
    // No response can end an HTTP/2 connection. The reload at the start of a handover ends the existing ones.
    let protocols = balancing.routed.allSatisfy { ingressHandover($0).isEmpty } ? "h2,http/1.1" : "http/1.1"
    return "bind \(addresses)\(sockets) ssl \(unknownNameOption) "
      + "crt-list \"${\(CertificateStore.listVariable)-\(list)}\" "
      + "\(Self.tlsOptions) alpn \(protocols)"
  }

  @Lines private var findHost: [String] {
    #"http-request set-var(txn.host) 'req.fhdr(host),lower,regsub("\.?(:[0-9]*)?$","")'"#
    acl("routed_host var(txn.host) -m str", Set(balancing.routed.flatMap(\.routes).map(\.host)).sorted())
  }

  /// The hosts that lead to one service under one path, with the same `RouteRules`, share a condition.
  private struct Target: Hashable {
    var path: [UInt8]
    var route: String
    /// An index of `Balancing.ruledRoutes`.
    var rules: Int?
    var isProtected = false
  }

  /// The targets with their hosts. A path comes before its prefixes.
  private var targets: [(key: Target, value: [String])] {
    let ruled = balancing.ruledRoutes
    let numbers = Dictionary(ruled.indices.flatMap { number in ruled[number].routes.map { ($0, number) } }) {
      $1
    }
    var hosts: [Target: [String]] = [:]
    for frontend in balancing.routed {
      let id = Route(frontend).id
      for route in frontend.routes {
        var target = Target(path: percentDecoded(route.path), route: id, rules: numbers[route])
        if let number = target.rules { target.isProtected = ruled[number].rules.isProtected }
        hosts[target, default: []].append(route.host)
      }
    }
    return hosts.sorted {
      $0.key.path == $1.key.path
        ? ($0.key.route, $0.value[0]) < ($1.key.route, $1.value[0])
        : $1.key.path.lexicographicallyPrecedes($0.key.path)
    }
  }

  /// Sets `txn.route` and `txn.rules`.
  @Lines private var chooseRoute: [String] {
    let targets = self.targets
    findPlace(on: Set(targets.filter { !$0.key.path.isEmpty }.flatMap(\.value)).sorted())
    for (number, target) in targets.enumerated() { choose(target.key, number, hosts: target.value) }
    respond(
      "return \(Self.page(404, "There is no page at this address."))", if: "!{ var(txn.route) -m found }")
  }

  /// Sets `txn.place` to the path as a service will read it. Refuses those that services read differently, such as
  /// `/public/../private` or one with a stray percent sign.
  @Lines private func findPlace(on hosts: [String]) -> [String] {
    if !hosts.isEmpty {
      acl("has_paths var(txn.host) -m str", hosts)
      "http-request set-var(txn.place) path,url_dec,concat(/),regsub(//+,/,g) if has_paths"
      respond("deny deny_status 400", if: "has_paths !{ var(txn.place) -m found }")
      respond("deny deny_status 400", if: #"{ var(txn.place) -m reg '[/\\]\.\.?[/\\;#]' }"#)
    }
  }

  @Lines private func choose(_ target: Target, _ number: Int, hosts: [String]) -> [String] {
    let prefix = target.path.isEmpty ? "" : " { var(txn.place) -m beg \(escaped(target.path))/ }"
    acl("hosts_\(number) var(txn.host) -m str", hosts)
    let isUndecided = "hosts_\(number) !{ var(txn.route) -m found }"
    if let rules = target.rules { "http-request set-var(txn.rules) int(\(rules)) if \(isUndecided)\(prefix)" }
    "http-request set-var(txn.route,ifnotset) str(\(target.route)) if hosts_\(number)\(prefix)"
    if let rules = target.rules, target.isProtected, !target.path.isEmpty {
      findResemblance(to: target.path, rules: rules, if: isUndecided)
    }
  }
}

extension Balancing {
  var routed: [Frontend] { frontends.filter(\.isRouted) }
}

func percentDecoded(_ text: String) -> [UInt8] {
  var rest = Array(text.utf8)[...]
  var bytes = [UInt8]()
  while let byte = rest.popFirst() {
    let digits = rest.prefix(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
    let isEscape = byte == UInt8(ascii: "%") && digits.count == 2
    bytes.append(isEscape ? UInt8(digits[0] * 16 + digits[1]) : byte)
    if isEscape { rest.removeFirst(2) }
  }
  return bytes
}

/// One word of HAProxy's configuration, for any bytes but 0.
func escaped(_ bytes: [UInt8]) -> String {
  bytes.map {
    isPlain($0) || $0 == UInt8(ascii: "/")
      ? String(Unicode.Scalar($0)) : "\\x" + hexadecimal($0)
  }.joined()
}

func hexadecimal(_ byte: UInt8) -> String { String(byte / 16, radix: 16) + String(byte % 16, radix: 16) }
