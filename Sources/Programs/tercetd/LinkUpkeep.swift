import Cluster
import Foundation
import Logging
import Manager
import ManagerRuntime
import NodeNetwork
import Peers
import Raft
import ServerSupport
import ServiceLifecycle
import Support
import Synchronization

/// Follows the other nodes to new addresses, and reports why a link to one fails. It only reads the state.
struct LinkUpkeep: ServiceLifecycle.Service {
  let configuration: DaemonConfiguration
  let runtime: ManagerRuntime
  let logger: Logger

  func run() async throws {
    let probe = runtime.drivers.network?.packetSizes ?? PacketSizeProbe()
    let dropped = Findings()
    await cancelWhenGracefulShutdown {
      await withDiscardingTaskGroup { group in
        group.addTask { await probe.run { found in dropped.problems.withLock { $0 = found } } }
        group.addTask { await follow(probe, dropped) }
      }
    }
  }

  private final class Findings: Sendable {
    let problems = Mutex<[Problem]>([])
  }

  private func follow(_ probe: PacketSizeProbe, _ dropped: Findings) async {
    let notice = RareNotice(logger)
    var managers = configuration.rememberedManagers
    var saved = managers
    var faults = [Problem]()
    var alternatives: [NodeID: [String]] = [:]
    repeat {
      let view = await runtime.view()
      if view.isCurrent { managers = ViewReader(view).managerMembers(configured: configuration.managers) }
      if managers != saved {
        do {
          try configuration.remember(managers)
          saved = managers
        } catch {
          notice.tell("cannot save the managers' addresses in \(configuration.dataDirectory): \(error)")
        }
      }
      let known = addresses(managers, view)
      if known != alternatives { runtime.setAlternativeAddresses(known) }
      alternatives = known
      let nodes = managers + (view.isWorker ? [] : view.state.access.workers.values)
      probe.configure(
        nodes.filter { $0.name != configuration.name && view.state.nodes.has($0.name) }
          .map { .init(node: $0.name, address: $0.address, port: $0.peersPort) })
      let latest = runtime.links.compactMap(Self.problem) + dropped.problems.withLock { $0 }
      if latest != faults { runtime.report(linkFaults: latest) }
      faults = latest
    } while await nextTick(of: .seconds(1))
  }

  /// A manager that has moved still reaches the others, so its reports tell its address even without a quorum.
  private func addresses(_ managers: [ManagerMember], _ view: ClusterView) -> [NodeID: [String]] {
    var addresses: [NodeID: [String]] = [:]
    for manager in view.managers {
      let report = view.reports.first { $0.report.description.name == manager.name }?.report
      addresses[manager.id] = report.map { [$0.description.address] }
    }
    for member in managers + configuration.managers {
      addresses[member.node, default: []].append(member.address)
    }
    return addresses
  }

  private static func problem(of link: PeerStatus) -> Problem? {
    let name = link.member.name
    return switch link.rejection {
    case nil: nil
    case .certificateOutOfDate(let reason):
      Problem(
        .nodeCertificateInvalid, "\(name) runs, but its certificate \(reason)", subject: name, node: name)
    case .other(let reason):
      Problem(.nodeRejected, "the link to \(name) is rejected: \(reason)", subject: name, node: name)
    }
  }
}

extension DaemonConfiguration {
  private var managersFile: String { dataDirectory + "/managers.json" }

  /// The managers as this node last knew them. After a start it needs their addresses to hear a leader, and only a leader
  /// makes it apply the end of its log. `tercet node move` reads the file too.
  var rememberedManagers: [ManagerMember] {
    let saved = FileManager.default.contents(atPath: managersFile)
    return saved.flatMap { try? JSONDecoder().decode([ManagerMember].self, from: $0) } ?? managers
  }

  fileprivate func remember(_ managers: [ManagerMember]) throws {
    try AtomicFile(managersFile).write(Array(try JSONEncoder().encode(managers)), mode: 0o600)
  }
}
