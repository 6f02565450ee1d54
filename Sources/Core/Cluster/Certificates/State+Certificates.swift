extension State {
  /// The tasks of a service that may run with an earlier pair. A job's next run gets the new one by itself.
  public func tasks(of name: ServiceName, predating certificate: CertificateState) -> [DesiredTask] {
    isJob(name) ? [] : tasks(of: name).filter { !$0.isDone && $0.id.placedAt < certificate.replacedAt }
  }

  /// Declares the stack's certificates and deploys it with them, all or nothing.
  mutating func deployWithCertificates(_ stack: Stack, time: Int64) -> Outcome {
    guard
      stack.certificates != nil || !certificates.isEmpty || stack.hasRoutes || services.routedService != nil
    else {
      return deployWithSecrets(stack, time: time)
    }
    let before = self
    var outcome =
      tls.declareCertificates(of: stack, time: time).map { Outcome.refused(reason: $0) }
      ?? deployWithSecrets(stack, time: time)
    if !outcome.isRefused,
      let reason = settleRoutes(
        ofStack: stack.name, after: before, imported: stack.certificates ?? [], time: time)
        ?? tls.orderObstacle(in: stack)
    {
      outcome = .refused(reason: reason)
    }
    guard !outcome.isRefused else {
      self = before
      return outcome
    }
    return certificates == before.certificates ? outcome : .accepted
  }

  /// Completes any change of a stack's services: checks the resulting routes, and gives them their certificates.
  ///
  /// - Parameter imported: may hold the keys of an export.
  /// - Returns: a refusal, after which the state is to be discarded.
  mutating func settleRoutes(
    ofStack stack: String, after old: State, imported: [CertificateSpecification] = [],
    time: Int64
  ) -> String? {
    guard services.routedService != nil || old.services.routedService != nil else { return nil }
    if featureLevel >= .handsOverRoutes { services.takeHosts(for: stack) }
    let trusted = old.tls.trustedPairs(
      for: stack, spares: spareCertificates.filter { time <= $0.endMilliseconds })
    return tls.routeError(inStack: stack) ?? tls.routeConflict(after: stack, databases: databases)
      ?? tls.provideCertificates(toStack: stack, trusted: trusted, imported: imported, time: time)
  }
}
