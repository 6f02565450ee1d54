import Cluster
import ClusterAuthority
import Eventually
import Foundation
import FreePorts
import Logging
import Manager
import ManagerRuntime
import Peers
import Raft
import Testing

/// Three managers in this process, on loopback, each with a log of its own on disk and nothing else to manage.
actor Managers {
  static let cluster = "portal"
  static let all = [1, 2, 3]

  private let root: String
  private let ports: [Int]
  /// The same across restarts, because the log is encrypted with the manager's key.
  private let credentials: [Credentials]
  private var running: [Int: ManagerRuntime] = [:]

  /// Runs `body` with three managers that agree on a leader and know each other's nodes, and ends them.
  static func run(_ body: (Managers) async throws -> Void) async throws {
    let managers = try Managers()
    let result: Result<Void, any Error>
    do {
      for number in all { try await managers.start(number) }
      try await managers.untilSettled()
      result = .success(try await body(managers))
    } catch {
      result = .failure(error)
    }
    for number in all { await managers.stop(number) }
    try FileManager.default.removeItem(atPath: managers.root)
    try result.get()
  }

  private init() throws {
    root = FileManager.default.temporaryDirectory.appendingPathComponent("managers-\(UUID().uuidString)").path
    let authority = try Authority.create(cluster: Self.cluster)
    credentials = try Self.all.map {
      try authority.issueManager(name: Self.name($0), id: UInt64($0), addresses: ["127.0.0.1"])
    }
    ports = Self.all.map { _ in FreePorts.take() }
    for number in Self.all {
      try FileManager.default.createDirectory(
        atPath: "\(root)/\(number)", withIntermediateDirectories: true)
    }
  }

  static func name(_ number: Int) -> String { "zone-\(number)" }

  nonisolated func directory(_ number: Int) -> String { "\(root)/\(number)" }

  nonisolated func key(_ number: Int) throws -> StorageKey { try StorageKey(credentials[number - 1]) }

  subscript(number: Int) -> ManagerRuntime {
    get throws { try #require(running[number], "manager \(number) does not run") }
  }

  func start(_ number: Int) async throws {
    let credentials = credentials[number - 1]
    let port = ports[number - 1]
    let members = zip(Self.all, ports).map { number, port in
      Peers.Member(node: id(number), name: Self.name(number), host: "127.0.0.1", port: port)
    }
    running[number] = try await ManagerRuntime.start(
      configuration(number), dataDirectory: directory(number), key: try StorageKey(credentials),
      peers: { @Sendable incarnation in
        Peers.Configuration(
          credentials: credentials, incarnation: incarnation,
          softwareVersion: "1.2.3-test", host: "127.0.0.1", port: port, members: members)
      },
      drivers: Drivers(),
      logger: Logger(label: "manager") { _ in SwiftLogNoOpLogHandler() })
  }

  func stop(_ number: Int) async {
    await running.removeValue(forKey: number)?.shutdown()
  }

  private func id(_ number: Int) -> NodeID { NodeID(UInt64(number)) }

  private func configuration(_ number: Int) -> Manager.Configuration {
    Manager.Configuration(
      cluster: Self.cluster, id: id(number),
      node: NodeDescription(name: Self.name(number), zone: Self.name(number), address: "127.0.0.1"),
      managers: Self.all.map { Manager.Peer(id: id($0), name: Self.name($0), zone: Self.name($0)) })
  }
}

// MARK: Looking and waiting

extension Managers {
  func leader() async -> Int? {
    for (number, runtime) in running.sorted(by: { $0.key < $1.key }) {
      if await runtime.view().leadership.isLeader { return number }
    }
    return nil
  }

  func follower() async throws -> Int {
    let leader = try #require(await leader())
    return try #require(running.keys.sorted().first { $0 != leader })
  }

  func views() async -> [ClusterView] {
    var views: [ClusterView] = []
    for (_, runtime) in running.sorted(by: { $0.key < $1.key }) { views.append(await runtime.view()) }
    return views
  }

  /// Until all who run follow one leader, and every node is in the log.
  func untilSettled() async throws {
    try await eventually("the managers agree on a leader and know all nodes") {
      let views = await views()
      return Set(views.map(\.leadership.leader)).count == 1 && views[0].leadership.leader != nil
        && views.allSatisfy { $0.isCurrent && $0.state.nodes.count == Self.all.count }
    }
  }

  /// Until all who run have applied an intent of this origin.
  func untilApplied(from origin: String) async throws {
    try await eventually("\(origin) is applied at all managers") {
      await views().allSatisfy { $0.records(from: origin).count == 1 }
    }
  }
}

extension ClusterView {
  func records(from origin: String) -> [HistoryRecord] {
    state.history.records(after: 0).filter { $0.origin == origin }
  }
}

extension RequestID {
  static func random() -> RequestID {
    RequestID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max))
  }
}
