/// The stacks' certificates and their orders. It also writes the secrets that hold their pairs, and the versions in the
/// services' mounts of those secrets.
public struct Certificates {
  var certificates: CertificateMap
  var secrets: SecretMap
  var services: ServiceMap
  let log: LogContext

  /// For an export; nil before the account exists.
  public func keys(of certificate: CertificateState) -> CertificateKeys? {
    guard let accountKey = certificate.accountKey, let thumbprint = certificate.thumbprint else { return nil }
    var keys = CertificateKeys(accountKey: accountKey, thumbprint: thumbprint, bundle: nil)
    if let leaf = certificate.leaf,
      let pair = certificates.pair(from: .certificate(certificate.name), in: secrets)
    {
      keys.bundle = CertificateBundle(chain: pair.chain, key: pair.key, leaf: leaf)
    }
    return keys
  }

  /// Whether it waits for `CertificateChange.prepare`.
  public func needsKeys(_ certificate: CertificateState) -> Bool {
    certificate.needsAccount || needsSelfSigned(certificate)
  }

  private func needsSelfSigned(_ certificate: CertificateState) -> Bool {
    guard let leaf = certificate.leaf else {
      return certificate.isForRoute
        ? certificate.pair == nil : certificate.files.contains { secrets.content(of: $0) == nil }
    }
    return leaf.directory == nil && leaf.domains != certificate.specification.domains
  }

  /// The services that mount its chain or key, sorted.
  public func services(using certificate: CertificateState) -> [ServiceName] {
    Set(certificate.files.flatMap { services.using($0) }).sorted()
  }
}

extension CertificateMap {
  /// The challenges that every load balancer answers.
  public var httpChallenges: [HTTPChallenge] { values.compactMap(\.httpChallenge) }

  /// The certificate that provides a secret.
  public func providing(_ id: SecretID) -> CertificateState? {
    values.first { $0.files.contains(id) }
  }

  /// Its `x-certificates`; nil if it has none.
  public func specifications(ofStack stack: String) -> [CertificateSpecification]? {
    let own = declared.filter { $0.stack == stack }.map(\.specification)
    return own.isEmpty ? nil : own
  }

  /// Those from `x-certificates`.
  var declared: [CertificateState] { values.filter { !$0.isForRoute } }
}

// MARK: Orders

extension Certificates {
  mutating func change(certificate name: String, _ change: CertificateChange, time: Int64) -> Outcome {
    guard var certificate = certificates[name] else {
      return .refused(reason: "there is no certificate \(name.prefix(130)); see `tercet certificate ls`")
    }
    let ended = Outcome.refused(reason: "the order of certificate \(name) has ended")
    switch change {
    case .renew:
      guard certificate.specification.directory != nil else {
        let remedy = certificate.isForRoute ? "name one in `tercet.route.directory`" : "add `directory` to it"
        return .refused(reason: "certificate \(name) has no issuer; \(remedy), and deploy")
      }
      if certificate.order == nil { certificate.isRequested = true }
    case .prepare(let keys):
      if let error = keys.error { return .refused(reason: "certificate \(name): \(error)") }
      adopt(sharingAccount(keys, with: certificate), for: &certificate, time: time)
    case .begin(let node):
      guard certificate.order == nil, certificate.specification.directory != nil, !needsKeys(certificate)
      else { return .refused(reason: "certificate \(name) cannot be ordered now") }
      var order = CertificateState.Order(id: log.index, node: node)
      order.omittedDomains = certificate.domainsToOmit(at: time)
      certificate.order = order
      certificate.issuerDelayMilliseconds = 0
      certificate.orderedMilliseconds = time
      certificate.isRequested = false
    case .issue(let id, let bundle):
      guard let order = certificate.order, order.id == id else { return ended }
      if let error = bundle.error { return .refused(reason: "certificate \(name): \(error)") }
      install(bundle, for: &certificate, time: time)
      certificate.order = nil
      certificate.resultIndex = log.index
      removeStandIns(for: certificate)
      if order.omittedDomains.isEmpty {
        certificate.forgetFailures()
      } else {
        // The omitted domains remain a problem, and their back-off continues.
        certificate.failedDomains = order.omittedDomains
        certificate.lapsedDomains = order.omittedDomains
      }
    case .fail(let id, let reason):
      return self.change(certificate: name, .reject(order: id, OrderRejection(reason: reason)), time: time)
    case .reject(let id, let rejection):
      guard let order = certificate.order, order.id == id else { return ended }
      certificate.order = nil
      certificate.resultIndex = log.index
      certificate.note(rejection, of: order, at: time)
      certificates[name] = certificate
      if let account = rejection.closedAccount {
        retireAccount(account, at: certificate.specification.directory)
      }
      return .accepted
    case .advise(let serial, let renewal):
      guard certificate.issued?.serial == serial, let planned = certificate.renewalMilliseconds else {
        return .refused(reason: "certificate \(name) has been replaced")
      }
      if renewal < planned { certificate.advisedMilliseconds = renewal }
    case .arrive:
      if certificate.awaitedChallenge != nil { certificate.failuresAtArrival = certificate.failures }
    }
    guard certificate != certificates[name] else { return .unchanged }
    certificates[name] = certificate
    return .accepted
  }

  /// Takes the parts that the certificate lacks. An issued certificate gives way only to one that lasts longer.
  mutating func adopt(_ keys: CertificateKeys, for certificate: inout CertificateState, time: Int64) {
    if certificate.needsAccount {
      certificate.accountKey = keys.accountKey
      certificate.thumbprint = keys.thumbprint
      certificate.isAccountRetired = false
    }
    guard let bundle = keys.bundle else { return }
    let isBetter =
      bundle.leaf.directory == nil
      ? needsSelfSigned(certificate)
      : bundle.leaf.notAfterMilliseconds > certificate.issued?.notAfterMilliseconds ?? 0
    if isBetter { install(bundle, for: &certificate, time: time) }
  }

  /// The pair is exempt from `maximumSecretBytes`: a renewal must not fail for lack of room.
  private mutating func install(
    _ bundle: CertificateBundle, for certificate: inout CertificateState, time: Int64
  ) {
    for (id, content) in zip(certificate.files, [bundle.chain, bundle.key]) {
      if secrets.has(id) { certificate.replacedAt = log.index }
      var secret = StoredSecret(id)
      secret.current = bundle.leaf.serial
      secret.stack = certificate.stack
      secret.updatedMilliseconds = time
      secret.versions = [StoredSecret.Version(version: bundle.leaf.serial, content: content)]
      secrets[id] = secret
    }
    if certificate.isForRoute {
      certificate.pair = CertificatePair(chain: bundle.chain, key: bundle.key)
      certificate.replacedAt = log.index
    }
    certificate.leaf = bundle.leaf
    certificate.advisedMilliseconds = nil
  }
}

extension CertificateState {
  fileprivate mutating func note(_ rejection: OrderRejection, of order: Order, at time: Int64) {
    failures += 1
    failedNode = order.node
    failure = rejection.reason.prefix(500)
    noteFailed(rejection.domains, in: order)
    guard rejection.retryAfterMilliseconds > 0 else { return }
    let limit = Self.longestIssuerDelayMilliseconds
    let elapsed = min(max(time &- orderedMilliseconds, 0), limit)
    issuerDelayMilliseconds = elapsed + min(rejection.retryAfterMilliseconds, limit)
  }

  /// The part that a worker's load balancer needs.
  var challengePart: CertificateState {
    var shared = CertificateSpecification(name: specification.name, domains: [], email: "")
    if specification.usesHTTPChallenge {
      shared.domains = specification.domains
      shared.directory = ""
    }
    var result = CertificateState(shared, stack: stack)
    result.thumbprint = thumbprint
    return result
  }
}
