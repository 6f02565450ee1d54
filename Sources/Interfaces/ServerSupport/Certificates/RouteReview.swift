package import Cluster
import MonitoringLabels
import Timing

/// The harm that an intent would do to the routes' visitors. It reads the resulting state, so it covers every command.
///
/// It runs before the commit and not in `State.apply`, because it needs a clock and a cryptographic library.
package struct RouteReview: Sendable {
  /// Whether a TLS library takes a chain with a key, both in PEM.
  package typealias KeyTest = (_ chain: String, _ key: String) -> Bool

  private static let mostWarnings = 10

  package private(set) var refusal: String?
  package private(set) var warnings: [DeployWarning] = []
  /// Faults of certificates that replace no working one. After the commit, the status reports them.
  package private(set) var faults: [DeployWarning] = []
  /// The ways in which visitors would get past a password or a list of networks, each as a clause.
  private var openings: [String] = []
  /// Whether the intent names what it removes. A file or an earlier version may lack a protection by mistake.
  private var isExplicit = false

  /// The protections that the intent would end without saying so; nil if there are none.
  package var unrequestedOpening: String? {
    isExplicit || openings.isEmpty ? nil : openings.joined(separator: ", and ")
  }

  /// The warnings for an intent that has been applied.
  package var openingWarnings: [DeployWarning] { openings.map { DeployWarning(.requestedRemoval, $0) } }

  package static func isNeeded(for intent: Intent, in state: State) -> Bool {
    switch intent {
    case .deploy(let stack) where stack.hasRoutes: true
    case .edit(let edit) where edit.hasRoutes: true
    default: intent.mayChangeRoutes && state.services.contains { !$0.1.specification.routes.isEmpty }
    }
  }

  /// Finds nothing in a proposal that the state refuses.
  package init(of proposal: Proposal, in old: State, keyMatches: KeyTest) {
    guard Self.isNeeded(for: proposal.intent, in: old) else { return }
    var new = old
    guard !new.apply(proposal, at: old.appliedIndex + 1).outcome.isRefused else { return }
    openings = Array(Self.openings(from: old, to: new).prefix(Self.mostWarnings))
    isExplicit = Self.isExplicit(proposal.intent)
    let before = Self.origins(in: old)
    let after = Self.origins(in: new)
    // Hundreds of hosts may share a pair.
    let changes = Dictionary(grouping: after.keys.sorted()) { [before[$0], after[$0]] }
    for hosts in changes.values.sorted(by: { $0[0] < $1[0] }) where refusal == nil {
      guard let origin = after[hosts[0]], !origin.secrets.isEmpty, origin.pair != before[hosts[0]]?.pair,
        !origin.secrets.contains(where: { new.secrets[$0]?.current == SecretDefinition.plannedVersion })
      else { continue }
      // A recovery must not fail for a pair that an earlier release has accepted.
      if before[hosts[0]] == nil, old.heldStacks.contains(origin.stack) { continue }
      review(origin, replacing: before[hosts[0]], for: hosts, at: proposal.wallClockMilliseconds, keyMatches)
    }
    reviewTargets(in: new, after: old)
    warnings = Array(warnings.prefix(Self.mostWarnings))
    faults = Array(faults.prefix(Self.mostWarnings))
  }

  private static func isExplicit(_ intent: Intent) -> Bool {
    switch intent {
    case .deploy, .rollBack, .rollBackStack: false
    case .edit(let edit):
      if case .service = edit.change { edit.deployment == nil && !edit.isRollback } else { true }
    default: true
    }
  }

  /// A service's pages also lose their protection if they move to another host, or to a published port.
  private static func openings(from old: State, to new: State) -> [String] {
    var locations = Set(ProtectionChange(from: old, to: new).openedLocations)
    var ports: [String] = []
    let before = RouteTable(old.services)
    let after = RouteTable(new.services)
    for (name, deployed) in old.services {
      let former = deployed.specification
      let protections = former.routes.map { before.declaredProtection(at: $0.location) }
      guard !protections.isEmpty, protections.allSatisfy(\.isProtected),
        let service = new.services[name]?.specification
      else { continue }
      for route in service.routes {
        let protection = after.declaredProtection(at: route.location)
        if protections.allSatisfy({ protection.inheritingProtection(from: $0) != protection }) {
          locations.insert(route.location)
        }
      }
      let routed = (former.routes + service.routes).map(\.port)
      let known = ProtectionGap.ofPorts(of: former, routedPorts: routed).map(\.cause)
      for gap in ProtectionGap.ofPorts(of: service, routedPorts: routed) where !known.contains(gap.cause) {
        // `ProtectionChange` has named the routes that such a port replaces.
        if case .port(let port) = gap.cause, port.isNeededByRoutes { continue }
        ports.append("service \(name): \(gap.message)")
      }
    }
    return locations.sorted().map { "https://\($0) loses its password or its list of allowed networks" }
      + ports
  }

  /// A host's certificate.
  private struct Origin: Hashable {
    let stack: String
    /// The secrets that `tercet.route.certificate` names.
    let secrets: [SecretID]
    /// The certificate and its key, or nil while the cluster has only a self-signed certificate of its own
    /// making, or none.
    let pair: CertificatePair?
  }

  private static func origins(in state: State) -> [String: Origin] {
    var origins: [String: Origin] = [:]
    for host in state.certificates.routedHosts(of: state.services) {
      let managed = state.certificates.certificate(of: host)
      let isPlaceholder = managed?.leaf != nil && managed?.issued == nil
      origins[host.host] = Origin(
        stack: host.stack, secrets: host.settings.pairSecrets,
        pair: isPlaceholder ? nil : state.certificates.pair(from: host.source, in: state.secrets))
    }
    return origins
  }

  private mutating func review(
    _ new: Origin, replacing old: Origin?, for hosts: [String], at now: Int64, _ keyMatches: KeyTest
  ) {
    func subject(_ host: String) -> String { "the certificate of \(host) in \(new.secrets[0])" }
    let check = new.pair.map(CertificateCheck.init)
    let former = old?.pair.map(CertificateCheck.init)
    if let defect = check?.defect(keyMatches) {
      refusal = "\(subject(hosts[0])) \(defect)"
      return
    }
    let wasLoadable = former != nil && former?.defect(keyMatches) == nil
    for host in hosts {
      guard let fault = check == nil ? "is not issued yet" : check?.fault(for: host, at: now)?.description
      else { continue }
      if wasLoadable, former?.fault(for: host, at: now) == nil {
        refusal =
          "\(subject(host)) \(fault), and would replace a working one; use one that is valid for the host now"
        return
      }
      faults.append(
        DeployWarning(.untrustedCertificate, "\(subject(host)) \(fault), so browsers will refuse the site"))
    }
    if check?.lacksIntermediate(at: now) == true {
      warn(
        .untrustedCertificate,
        "\(subject(hosts[0])) comes without a valid intermediate certificate, so clients may refuse the site; "
          + "append its issuer's certificate to the chain")
    } else if check?.isSelfSigned == true, wasLoadable, former?.isSelfSigned == false {
      warn(.untrustedCertificate, "\(subject(hosts[0])) is self-signed, unlike the one that it replaces")
    }
  }

  private mutating func warn(_ kind: DeployWarning.Kind, _ text: String) {
    warnings.append(DeployWarning(kind, text))
  }

  private mutating func reviewTargets(in new: State, after old: State) {
    let table = RouteTable(new.services)
    for (name, service) in old.services where !new.services.has(name) {
      let successors = service.specification.routes.compactMap { table.activeTarget(of: $0.location) }
      guard let next = successors.first(where: { !old.services.has($0.service) }) else { continue }
      warn(
        .interruption,
        "\(name) cannot stay until \(next.service) is ready, so \(next.route.url) answers 503 meanwhile")
    }
  }
}
