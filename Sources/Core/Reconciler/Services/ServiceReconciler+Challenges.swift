import Cluster

extension [Balancing.Frontend] {
  /// With the HTTP challenges on port 80, which is opened for them and for the routes' redirects if no service publishes it.
  func answeringChallenges(of state: some PlanningState) -> [Balancing.Frontend] {
    let challenges = state.certificates.httpChallenges
    let routed = filter(\.isRouted)
    guard !challenges.isEmpty || !routed.isEmpty, state.services.serviceBlockingChallenges == nil else {
      return self
    }
    var frontends = self
    if !contains(where: { $0.port == HTTPChallenge.port }) {
      var own = Balancing.Frontend(
        name: Balancing.Frontend.challengesOnly, port: HTTPChallenge.port, servers: [])
      own.applicationProtocol = .http
      frontends.append(own)
    }
    for place in frontends.indices where frontends[place].port == HTTPChallenge.port {
      frontends[place].challenges = challenges
      var hosts = routed.flatMap(\.ingressAddresses)
      // The domains may lead to the ingress of a stack that does not publish the port.
      for certificate in state.certificates.values where certificate.specification.usesHTTPChallenge {
        hosts += state.ingresses[certificate.stack]?.specification.interfaceAddresses.map(\.host) ?? []
      }
      for host in hosts where !frontends[place].ingressAddresses.contains(host) {
        frontends[place].ingressAddresses.append(host)
      }
    }
    return frontends
  }
}
