import Timing

// When a certificate is ordered, and for which domains.

extension CertificateState {
  /// The longest wait that an issuer can impose. Let's Encrypt's longest limits last a week.
  static let longestIssuerDelayMilliseconds: Int64 = 7 * 86_400_000

  /// The back-off after a failure: 30 s, 2, 8, 32 and 128 minutes, then 4 hours. `delayAfterFailure` replaces it after
  /// a failed validation. Logs replay with it, through `domainsToOmit`.
  public var retryDelayMilliseconds: Int64 {
    guard failures > 0 else { return 0 }
    let delay = Int64(RetryPolicy(first: 30_000, limit: 14_400_000, factor: 4).delay(afterFailures: failures))
    return limitedByLifetime(delay)
  }

  /// A short-lived certificate still gets four attempts in its last third.
  func limitedByLifetime(_ delay: Int64) -> Int64 {
    guard let issued, issued.directory == specification.directory else { return delay }
    return min(delay, max(issued.lifetimeMilliseconds / 12, 2_000))
  }

  /// The time of renewal: after two thirds of the lifetime, or earlier on the issuer's advice. Nil until a
  /// certificate is issued.
  public var renewalMilliseconds: Int64? {
    issued.map { min($0.notAfterMilliseconds - $0.lifetimeMilliseconds / 3, advisedMilliseconds ?? .max) }
  }

  /// When the next order is due, given the time; nil if there is no issuer. Waits count in both directions from the last
  /// order, so that one wrong clock neither stops the orders nor causes a flood of them.
  ///
  /// - Parameter failing: the cluster's `failingValidations`.
  public func nextOrderMilliseconds(at now: Int64, among failing: Int = 1) -> Int64? {
    guard specification.directory != nil else { return nil }
    guard !isRequested else { return now }
    var due = now
    var pause = max(delayAfterFailure(at: now, among: failing), issuerDelayMilliseconds)
    if isAsSpecified, failures == 0, let issued, let renewalMilliseconds {
      due = max(now, renewalMilliseconds)
      // An issuer that wants every certificate renewed at once must not restart the services without end.
      let lifetime = issued.lifetimeMilliseconds
      pause = advisedMilliseconds == nil ? lifetime / 3 : min(lifetime / 12, 3_600_000)
    }
    return now < orderedMilliseconds &- pause ? due : max(due, orderedMilliseconds &+ pause)
  }

  /// The domains that an order at this time leaves out, so that the others do not expire with them.
  ///
  /// The certificate in use may still serve them, so they get a twelfth of its lifetime to recover. An operator's order
  /// is for all domains, and so is the first after an arrival.
  func domainsToOmit(at now: Int64) -> [String] {
    guard !isRequested, failuresSinceArrival != 0, let issued, let renewalMilliseconds,
      now >= renewalMilliseconds + issued.lifetimeMilliseconds / 12
    else { return [] }
    // One failure may be the issuer's, but there is not always time for a second attempt.
    let isUrgent = now >= issued.notAfterMilliseconds - 3 * retryDelayMilliseconds
    let hasTime =
      advisedMilliseconds == nil && now < issued.notAfterMilliseconds - issued.lifetimeMilliseconds / 24
    if failsAlthoughReachable, hasTime, !isUrgent { return [] }
    let failing = isUrgent ? failedDomains : lapsedDomains
    return failing.count < specification.domains.count ? failing : []
  }

  /// The domains of the running order.
  public var orderedDomains: [String] {
    specification.domains.filter { order?.omittedDomains.contains($0) != true }
  }

  /// The declared domains that the issued certificate lacks.
  public var missingDomains: [String] {
    guard let issued else { return [] }
    return specification.domains.filter { !issued.domains.contains($0) }
  }

  /// A failure that names no domain says nothing about any.
  mutating func noteFailed(_ domains: [String], in order: Order) {
    let named = specification.domains.filter(domains.contains)
    guard !named.isEmpty else { return }
    lapsedDomains = specification.domains.filter {
      order.omittedDomains.contains($0) || named.contains($0) && failedDomains.contains($0)
    }
    failedDomains = specification.domains.filter { order.omittedDomains.contains($0) || named.contains($0) }
  }

  mutating func forgetFailures() {
    failures = 0
    failedNode = ""
    failure = ""
    issuerDelayMilliseconds = 0
    failedDomains = []
    lapsedDomains = []
    failuresAtArrival = nil
  }

  /// The issuer's window as a change; nil unless it ends before the planned renewal.
  ///
  /// - Parameter window: milliseconds since 1970. The serial number picks a time in it, because RFC 9773, 4.2 asks
  ///   clients to spread their orders.
  public func advice(toRenewIn window: ClosedRange<Int64>, at now: Int64) -> CertificateChange? {
    guard let issued, let renewalMilliseconds, max(now, window.upperBound) < renewalMilliseconds else {
      return nil
    }
    // A window in the past announces a revocation. Failing domains then get no time to recover.
    guard now < window.upperBound else { return .advise(serial: issued.serial, renewalMilliseconds: 0) }
    let start = max(window.lowerBound, now)
    let end = window.upperBound
    let share = Int64(issued.serial.suffix(2), radix: 16) ?? 0
    return .advise(serial: issued.serial, renewalMilliseconds: start + (end - start) / 256 * share)
  }
}

extension CertificateSpecification {
  /// lego validates the domains one after the other. With some DNS providers it pauses between them, by default for a
  /// minute, and then waits for each record.
  public var orderLimitMilliseconds: Int64 {
    let pause = dns?.environment.first { $0.name.hasSuffix("_SEQUENCE_INTERVAL") }.flatMap {
      UInt16($0.value)
    }
    let seconds = dns == nil ? 30 : 120 + Int64(pause ?? 60)
    return (1_800 + seconds * Int64(domains.count)) * 1_000
  }
}
