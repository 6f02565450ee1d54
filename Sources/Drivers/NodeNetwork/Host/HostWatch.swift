public import Cluster
import Support

/// The requirements of one driver's plan.
struct HostDemand: Sendable {
  /// The kind of fault that the driver restores.
  var owner: HostFault.Kind
  /// Changes whenever the driver has changed the host.
  var revision: Int
  /// Each follows those that it depends on, so the first unmet one is the cause.
  var requirements: [HostRequirement]
}

/// Compares the host with all that Tercet has set in it or needs from it, and reports the faults. The reconciler decides
/// what follows.
///
/// An inspection starts processes, so it runs only after a change, and once a minute for changes that nothing announces.
public struct HostWatch: Sendable {
  private static let interval = Swift.Duration.seconds(1)
  /// The least time between two inspections: each start of a container is a change.
  private static let rest = Swift.Duration.seconds(3)
  private static let sweep = Swift.Duration.seconds(60)
  /// While there is a fault, or changes may go unannounced.
  private static let shortSweep = Swift.Duration.seconds(10)

  private let needs: [HostRequirement]
  private let hairpin: Hairpin?
  private let network: NodeNetwork?
  private let ingress: IngressDriver?

  /// - Parameter addresses: those that the node's servers listen on.
  public init(
    addresses: [String], hairpin: Hairpin? = nil, runsDocker: Bool, network: NodeNetwork?,
    ingress: IngressDriver?
  ) {
    let optional: [HostRequirement?] = [hairpin?.requirement, runsDocker ? .dockerRules : nil]
    needs = addresses.map { .localAddress($0) } + optional.compactMap(\.self)
    self.hairpin = hairpin
    self.network = network
    self.ingress = ingress
  }

  /// Runs until cancelled.
  public func run(_ report: @Sendable (Observation) -> Void) async {
    await Hairpin.load(hairpin)
    let changes = KernelChanges()
    var earliest = ContinuousClock.now
    var latest = ContinuousClock.now
    var revisions = [Int]()
    var polled = [HostFault]()
    var listings = [String: [String]]()
    var last: [HostFault]?
    repeat {
      guard ContinuousClock.now >= earliest, let demands = await demands() else { continue }
      let isNew = demands.map(\.revision) != revisions
      let seen = await Self.faults(of: demands, on: HostSnapshot(), where: \.isPolled)
      guard changes.take() || isNew || seen != polled || ContinuousClock.now >= latest else { continue }
      await hairpin?.restore()
      let host = HostSnapshot(listings: isNew ? [:] : listings)
      let faults = await Self.faults(of: demands, on: host) { _ in true }
      earliest = .now + Self.rest
      // A driver that was busy meanwhile has a new revision, which brings the next inspection.
      guard await self.demands()?.map(\.revision) == demands.map(\.revision) else { continue }
      revisions = demands.map(\.revision)
      polled = seen
      listings = await host.listings
      latest = .now + (faults.isEmpty && changes.isComplete ? Self.sweep : Self.shortSweep)
      if !faults.isEmpty || faults != last { report(.network(.host(faults))) }
      last = faults
    } while await nextTick(of: Self.interval)
  }

  /// Nil while a driver changes the host.
  private func demands() async -> [HostDemand]? {
    var all = [HostDemand(owner: .unfit, revision: 0, requirements: needs)]
    if let network {
      guard let demand = await network.demand else { return nil }
      all.append(demand)
    }
    if let ingress {
      guard let demand = await ingress.demand else { return nil }
      all.append(demand)
    }
    return all
  }

  private static func faults(
    of demands: [HostDemand], on host: HostSnapshot, where isChecked: (HostRequirement) -> Bool
  ) async -> [HostFault] {
    var faults: [HostFault] = []
    for demand in demands {
      for requirement in demand.requirements where isChecked(requirement) {
        let kind = requirement.kind(owner: demand.owner)
        guard kind == .unfit || !faults.contains(where: { $0.kind == kind }) else { continue }
        do throws(NetworkError) {
          if let message = try await requirement.fault(on: host) {
            faults.append(HostFault(kind, FailureText(message)))
          }
        } catch {
          // The repair then shows why the program fails. Docker may be set to do without iptables.
          if kind == demand.owner { faults.append(HostFault(kind, error.text)) }
        }
      }
    }
    return faults
  }
}
