import APIClient
import APIDocuments
import Cluster
import NIOCore
import Support

/// Asks the other nodes what they have measured, over their operator API.
actor PeerPoller {
  /// An older answer says nothing about the quorum.
  private static let freshFor = Duration.seconds(3)
  /// An older answer says nothing about probes and responses. A manager without a receiver asks only every 5
  /// s.
  private static let measuredFor = Duration.seconds(8)

  private let node: MonitoredNode
  /// One client for each manager, so that a silent one delays no other.
  private var clients: [OperatorClient.Manager: OperatorClient] = [:]
  private var asking: Set<OperatorClient.Manager> = []
  private var asked: Set<OperatorClient.Manager> = []
  private var answers: [String: (at: ContinuousClock.Instant, document: NodeMonitoring)] = [:]
  private var workers: Set<String> = []
  /// The certificate that the clients were created with.
  private var certificatePEM = ""

  init(node: MonitoredNode) { self.node = node }

  /// Whether each peer has answered or failed once. Until then, alerts that were sent already may be unknown here.
  var hasAskedAll: Bool { clients.keys.allSatisfy(asked.contains) }

  /// The last answer of each peer. A silent one's disks and failures still count, and its probes do not.
  var documents: [NodeMonitoring] {
    answers.values.map { at, document in
      var aged = document
      for index in aged.failures.indices {
        aged.failures[index].ageMilliseconds += Int64((.now - at) / .milliseconds(1))
      }
      aged.disruptions = document.disruptions?.compactMap { disruption in
        var older = disruption
        older.ageMilliseconds += Int64((.now - at) / .milliseconds(1))
        return older.ageMilliseconds < NodeMonitoring.Disruption.windowMilliseconds ? older : nil
      }
      aged.wallClockMilliseconds = document.wallClockMilliseconds.map {
        $0 &+ Int64((.now - at) / .milliseconds(1))
      }
      if .now - at > Self.freshFor { aged.hasQuorum = false }
      if .now - at > Self.measuredFor {
        aged.probes = []
        aged.responses = nil
        aged.wallClockMilliseconds = nil
        aged.refusedStores = nil
      }
      // Workers do not count for the labels' uptime checks, the managers or alerts.
      if workers.contains(document.node) {
        aged.probes.removeAll { $0.isRoute != true }
        aged.refusedStores = nil
        aged.hasQuorum = false
        aged.alerts = []
      }
      return aged
    }.sorted { $0.node < $1.node }
  }

  /// The managers that answer at present.
  var answering: [String] {
    answers.filter { .now - $0.value.at <= Self.freshFor && !workers.contains($0.key) }.map(\.key)
  }

  /// Starts a request to each of these nodes that has none under way.
  ///
  /// - Parameter addresses: by node. A founder may have moved since the configuration was written.
  func poll(
    _ managers: [String], joined: [ManagerMember], workers: [ManagerMember], addresses: [String: String]
  ) {
    let names = managers + workers.map(\.name)
    self.workers = Set(workers.map(\.name))
    if certificatePEM != node.certificatePEM() {
      certificatePEM = node.certificatePEM()
      clients = [:]
    }
    let known =
      (joined + workers).map {
        OperatorClient.Manager(name: $0.name, zone: $0.zone, address: $0.address, port: $0.operatorsPort)
      }
      + node.client.managers.map {
        OperatorClient.Manager(
          name: $0.name, zone: $0.zone, address: addresses[$0.name] ?? $0.address, port: $0.port)
      }
    let peers = names.filter { $0 != node.name }.compactMap { name in known.first { $0.name == name } }
    clients = clients.filter { peers.contains($0.key) }
    answers = answers.filter { names.contains($0.key) }
    for peer in peers {
      if clients[peer] == nil {
        var configuration = node.client
        configuration.managers = [peer]
        configuration.connectTimeouts = [.seconds(2)]
        configuration.certificatePEM = certificatePEM
        // The daemon has checked these credentials at its start.
        clients[peer] = try? OperatorClient(configuration)
      }
      if asking.insert(peer).inserted {
        Task {
          await ask(peer)
          asking.remove(peer)
        }
      }
    }
  }

  /// Asks all peers again, and waits for them.
  func refresh() async {
    await withDiscardingTaskGroup { group in
      for peer in clients.keys { group.addTask { await self.ask(peer) } }
    }
  }

  private func ask(_ peer: OperatorClient.Manager) async {
    guard let client = clients[peer] else { return }
    // The request's own limit ends with the response's header.
    if let document = try? await withDeadline(.seconds(5), { await client.monitoring().documents.first }),
      document.node == peer.name
    {
      answers[peer.name] = (.now, document)
    }
    asked.insert(peer)
  }
}
