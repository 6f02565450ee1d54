import Cluster
import Foundation
import FreePorts
import Glibc
import Logging
import PostgresServer
import Synchronization

/// Two nodes on this machine with real servers, gone without a trace when the test ends.
final class Lab: Sendable {
  static let binaries = PostgresServer.Configuration.defaultBinaries
  /// Postgres refuses to run as root.
  static let user: String? = geteuid() == 0 ? "postgres" : nil

  let directory: String
  let a: Node
  let b: Node

  private init(
    directory: String, tls: Bool, startTimeout: Duration, specification: DatabaseSpecification
  ) async throws {
    self.directory = directory
    if tls { try await TestCertificates.make(in: directory, nodes: ["a", "b"]) }
    func node(_ name: String) -> Node {
      Node(name: name, lab: directory, tls: tls, startTimeout: startTimeout, specification: specification)
    }
    a = node("a")
    b = node("b")
  }

  /// Runs a test in a lab of its own; ends its servers and removes its files however the test ends.
  static func run(
    tls: Bool = false, startTimeout: Duration = .seconds(30),
    specification: DatabaseSpecification = .example,
    _ test: (Lab) async throws -> Void
  ) async throws {
    var template = Array("/tmp/tercet-postgres-XXXXXX".utf8CString)
    guard mkdtemp(&template) != nil else { throw LabError("no temporary directory") }
    let directory = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    chmod(directory, 0o755)
    defer { try? Directory.remove(directory) }
    let lab = try await Lab(
      directory: directory, tls: tls, startTimeout: startTimeout, specification: specification)
    do {
      try await test(lab)
    } catch {
      await lab.end()
      throw error
    }
    await lab.end()
  }

  private func end() async {
    for node in [a, b] { await node.end() }
  }

  /// Node a initialized at epoch 1, node b its streaming standby `tercet_b_2`; returns the data's identity.
  func replicate() async throws -> UInt64 {
    try await a.succeed(.initialize, epoch: 1)
    let identity = try await a.observation { $0.systemIdentifier != nil }.systemIdentifier!
    try await a.succeed(.admit(standby: "tercet_b_2"), epoch: 2, identity)
    try await b.succeed(.clone(from: a.upstream(for: "tercet_b_2")), epoch: 2, identity)
    try await b.succeed(.follow(a.upstream(for: "tercet_b_2")), epoch: 2, identity)
    _ = try await a.observation { $0.streamingStandbys == ["tercet_b_2"] }
    return identity
  }
}

struct LabError: Error, CustomStringConvertible {
  let description: String
  init(_ description: String) { self.description = description }
}

extension DatabaseSpecification {
  static var example: DatabaseSpecification {
    DatabaseSpecification(
      name: "shop", zones: ["a", "b"], owner: "clerk", password: "open sesame",
      parameters: [Setting("max_connections", "30"), Setting("shared_buffers", "16MB")],
      clientNetworks: ["127.0.0.0/8"])
  }
}

/// One node: a data directory, a port and a driver that can be replaced by a new one, as by a restart.
final class Node: Sendable {
  let name: String
  let specification: DatabaseSpecification
  let configuration: PostgresServer.Configuration
  let directory: DatabaseDirectory
  private let state: Mutex<State>

  private struct State: Sendable {
    var driver: PostgresServer
    var observing: Task<Void, Never>?
    var observations: [DatabaseObservation] = []
    var troubles: [String] = []
  }

  init(name: String, lab: String, tls: Bool, startTimeout: Duration, specification: DatabaseSpecification) {
    self.name = name
    let data = lab + "/" + name
    mkdir(data, 0o755)
    self.specification = {
      var own = specification
      own.port = FreePorts.take()
      return own
    }()
    directory = DatabaseDirectory(dataDirectory: data, database: specification.name)
    configuration = PostgresServer.Configuration(
      binaries: Lab.binaries, dataDirectory: data, user: Lab.user, address: "127.0.0.1", node: name,
      tls: tls ? TestCertificates.files(in: lab, node: name) : nil, stopTimeout: .seconds(10),
      startTimeout: startTimeout)
    state = Mutex(State(driver: PostgresServer(configuration: configuration, logger: quiet)))
    observe()
  }

  var driver: PostgresServer { state.withLock { $0.driver } }
  var pid: Int32? { ServerProcess.running(in: directory.data)?.pid }
  var observations: [DatabaseObservation] { state.withLock { $0.observations } }
  var troubles: [String] { state.withLock { $0.troubles } }

  /// Replaces the driver by a new one that knows nothing but what is on the disk.
  func restartDriver(startTimeout: Duration? = nil, binaries: String? = nil) async {
    var configuration = configuration
    if let binaries { configuration.binaries = binaries }
    if let startTimeout { configuration.startTimeout = startTimeout }
    await driver.shutdown()
    state.withLock { $0.observing }?.cancel()
    state.withLock {
      $0.driver = PostgresServer(configuration: configuration, logger: quiet)
      $0.observations = []
      $0.troubles = []
    }
    observe()
  }

  private func observe() {
    let driver = driver
    driver.watch([specification.name])
    let task = Task {
      await driver.run { [weak self] observation in
        self?.state.withLock { state in
          switch observation {
          case .database(let database): state.observations.append(database)
          case .unavailable(_, let reason): state.troubles.append(reason.encoded)
          default: break
          }
        }
      }
    }
    state.withLock { $0.observing = task }
  }

  func end() async {
    await driver.shutdown()
    state.withLock { $0.observing }?.cancel()
    for part in Directory.names(in: directory.path) {
      try? ServerProcess.kill(allIn: directory.path + "/" + part)
    }
  }

  func perform(
    _ step: DatabaseAction.Step, epoch: UInt64, _ identity: UInt64? = nil,
    specification: DatabaseSpecification? = nil, keepingFormerData: Bool = false
  ) async -> ActionResult {
    await driver.perform(
      DatabaseAction(
        specification: specification ?? self.specification, epoch: epoch, systemIdentifier: identity,
        step: step, members: ["a", "b"].map { .init(node: $0, address: "127.0.0.1") },
        keepsFormerData: keepingFormerData))
  }

  func succeed(_ step: DatabaseAction.Step, epoch: UInt64, _ identity: UInt64? = nil) async throws {
    if let message = await perform(step, epoch: epoch, identity).failure {
      throw LabError("\(name): \(step): \(message)")
    }
  }

  /// An action that must fail, with these words in its message.
  func refuse(
    _ step: DatabaseAction.Step, epoch: UInt64, _ identity: UInt64? = nil,
    specification: DatabaseSpecification? = nil, saying words: String...
  ) async throws {
    guard let message = await perform(step, epoch: epoch, identity, specification: specification).failure
    else { throw LabError("\(name): \(step) should have been refused") }
    for word in words where !message.contains(word) {
      throw LabError("“\(word)” is not in the message: \(message)")
    }
  }

  func upstream(for standby: String) -> DatabaseAction.Upstream {
    DatabaseAction.Upstream(address: "127.0.0.1", port: specification.port, standbyName: standby)
  }

  /// The newest report, once it meets the condition.
  func observation(
    within limit: Duration = .seconds(20), until condition: (DatabaseObservation) -> Bool
  ) async throws -> DatabaseObservation {
    let deadline = ContinuousClock.now + limit
    while true {
      if let last = observations.last, condition(last) { return last }
      guard ContinuousClock.now < deadline else {
        throw LabError(
          "\(name): last observed \(observations.last.map { "\($0)" } ?? "nothing"), \(troubles)")
      }
      try await Task.sleep(for: .milliseconds(5))
    }
  }

  /// A client's connection over TCP, by default with the owner's password.
  func client(password: String? = nil, within limit: Duration = .seconds(2)) throws -> Connection {
    try Connection(
      [
        ("host", "127.0.0.1"), ("port", "\(specification.port)"), ("user", specification.owner),
        ("password", password ?? specification.password), ("dbname", specification.name),
      ], within: limit)
  }

  /// All that the server has logged.
  var log: String {
    Directory.names(in: directory.log).compactMap { DurableFile.text(directory.log + "/" + $0) }.joined()
  }
}

extension ActionResult {
  var failure: String? {
    switch self {
    case .failed(let message), .refused(let message): message.encoded
    default: nil
    }
  }
}

extension DatabaseObservation {
  var timeline: UInt64? { contents?.timeline }
  var shutdown: LSN? { contents?.shutdown }
  var isPrimary: Bool { primary != nil }
  var isStandby: Bool { follower != nil }
  var received: LSN? { follower?.received }
  var synchronousStandby: String? { primary?.synchronousStandby }
  var standbys: [Standby] { primary?.standbys ?? [] }
  var streamingStandbys: [String] { standbys.filter(\.isStreaming).map(\.name) }
}

/// Silent, unless a failing test is looked into.
let quiet: Logger = {
  var logger = Logger(label: "postgres")
  logger.logLevel = getenv("TEST_LOG") == nil ? .critical : .info
  return logger
}()
