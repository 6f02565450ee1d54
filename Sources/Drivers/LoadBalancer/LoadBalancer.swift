/// Drives one HAProxy: configures it and reports which servers take traffic.
///
/// HAProxy runs in master-worker mode (`haproxy -W -S MASTER.sock -f FILE`). Tercet owns the whole file.

public import Cluster
import Foundation
public import Logging
public import NIOCore

/// One HAProxy of this node. The actor guards the last applied configuration.
public actor LoadBalancer {
  private let configuration: Configuration
  let logger: Logger
  /// The current worker.
  let worker: Worker
  let master: Master
  public nonisolated let holder: RequestHolder
  /// An address at which this node reaches its own published ports and routes.
  public nonisolated let localAddress: String
  /// This token is used unless the running HAProxy has a token.
  private let newToken = Int.random(in: 1 << 60 ... .max)
  /// The configuration that this process last applied.
  private var applied: Balancing?
  /// The `Rendering.layout` of the last file that this process applied.
  private var appliedLayout: Int?
  nonisolated let parts = RenderedParts()
  private var certificates: CertificateStore
  /// The certificates that are not served because another program has the port.
  private var blocked: [BalancerObservation.RefusedCertificate] = []
  private var observedRefusals: [BalancerObservation.RefusedCertificate] = []
  /// Since when a replaced worker has had sessions to a former address of a database server.
  var reroutedSince: NIODeadline?
  nonisolated let drains = RunningDrains()

  /// Does not connect until first use.
  public init(configuration: Configuration, group: any EventLoopGroup, logger: Logger) {
    self.configuration = configuration
    self.logger = logger
    localAddress = configuration.localAddress
    certificates = CertificateStore(
      directory: configuration.certificateDirectory, program: configuration.program)
    let worker = Worker(
      socket: RuntimeSocket(
        path: configuration.adminSocket, timeoutMilliseconds: configuration.timeoutMilliseconds, group: group)
    )
    let master = Master(
      socket: RuntimeSocket(
        path: configuration.masterSocket, timeoutMilliseconds: configuration.timeoutMilliseconds, group: group
      ))
    self.worker = worker
    self.master = master
    holder = RequestHolder(worker: worker, master: master, logger: logger)
  }

  /// Makes HAProxy balance exactly this.
  ///
  /// On return, a removed server gets no new requests; `finishRequests` waits for its last ones. Tasks, their
  /// ports, certificates and database roles change in the running worker. Any other change takes a reload, during which the
  /// old worker finishes its sessions. The file is updated in both cases, for HAProxy's next start. An unchanged
  /// configuration is a no-op.
  ///
  /// After an error HAProxy keeps its previous configuration, except for `portsTaken`: a port in use by
  /// another program does not block the other changes. If HAProxy is not running, the file is written with
  /// all ports that it can open.
  public func carryOut(_ balancing: Balancing) async throws(LoadBalancerError) {
    try balancing.check()
    guard balancing != applied else { return }
    parts.beginConfiguration()
    // A new worker that cannot bind a port retries for two seconds, while the old one has closed all of them.
    let taken = await takenPorts(balancing)
    var rest = balancing
    rest.frontends.removeAll { taken.published.contains($0.port) }
    blocked = []
    if taken.published.contains(Rendering.httpsPort) {
      blocked = balancing.certificates.map { .init(name: $0.name, reason: "another program has port 443") }
      // The tasks still serve the visitors of other nodes.
      for index in rest.frontends.indices {
        rest.frontends[index].routes = []
        rest.frontends[index].standbyRoutes = []
      }
    }
    if !taken.gateway.isEmpty { rest.routing = nil }
    do throws(LoadBalancerError) {
      if await !isInForce(rest) { try await bring(rest) }
    } catch .unreachable(let socket, let reason) {
      // Update the file for HAProxy's next start, which fails if any of its ports is in use.
      if (try? await servers()) == nil { try? await replaceFile(with: rendering(rest).text) }
      throw .unreachable(socket: socket, reason: reason)
    }
    if !taken.gateway.isEmpty { throw .gatewayPortsTaken(taken.gateway) }
    if !taken.published.isEmpty { throw .portsTaken(taken.published) }
  }

  private func isInForce(_ balancing: Balancing) async -> Bool {
    if balancing == applied { return true }
    // Leave a foreign configuration running until there is something to balance.
    guard applied == nil, balancing.isEmpty else { return false }
    return await ConfigurationFile(path: configuration.file).isForeign()
  }

  private func replaceFile(with text: String, isChecked: Bool = true) async throws(LoadBalancerError) {
    let file = ConfigurationFile(path: configuration.file)
    guard try await file.write(text, checkedBy: isChecked ? configuration.program : nil) else { return }
    logger.warning(
      "replaced an HAProxy configuration that was not Tercet's and saved a copy; publish its ports in stacks",
      metadata: ["file": "\(file.path)", "kept": "\(file.keptPath)"])
  }

  /// The ports that HAProxy does not have yet and could not open.
  private func takenPorts(_ balancing: Balancing) async -> (published: [Int], gateway: [Int]) {
    let open = (try? await worker.frontendNames()) ?? []
    var new = balancing.published.filter { !open.contains($0.name) }.map(\.port)
    if !balancing.routed.isEmpty, !open.contains(Rendering.httpsFrontendName) {
      new.append(Rendering.httpsPort)
    }
    let all = configuration.bind ?? (kernelHasIPv6 ? "::" : "0.0.0.0")
    let published = new.filter { port in
      isTaken(port, at: balancing.published.first { $0.port == port }?.address ?? all)
    }
    guard let gateway = balancing.routing?.gateway, !open.contains(Rendering.serviceFrontendName) else {
      return (published, [])
    }
    let listeners = [
      GatewayPort.services: configuration.serviceBind, GatewayPort.peers: gateway,
      GatewayPort.status: gateway,
    ]
    return (published, listeners.filter { isTaken($0.key, at: $0.value) }.keys.sorted())
  }

  /// The current worker's version, such as `2.6.12-1+deb12u1`; empty if it does not say.
  package nonisolated func version() async throws(LoadBalancerError) -> String {
    let line = try await worker.ask("show info").split(separator: "\n").first { $0.hasPrefix("Version: ") }
    return String(line?.dropFirst("Version: ".count) ?? "")
  }

  /// The servers that pass their check and take traffic.
  public func observe() async throws(LoadBalancerError) -> BalancerObservation {
    observation(of: try await servers())
  }

  /// Adds the certificates that HAProxy does not accept.
  package func observation(of servers: [ServerState]) -> BalancerObservation {
    var observation = BalancerObservation(servers)
    observation.refusedCertificates = refusals
    observedRefusals = refusals
    return observation
  }

  package var areRefusalsObserved: Bool { refusals.allSatisfy(observedRefusals.contains) }

  private var refusals: [BalancerObservation.RefusedCertificate] {
    blocked.isEmpty ? certificates.refused : blocked
  }

  /// All servers as HAProxy sees them now, sorted by frontend and name.
  public func servers() async throws(LoadBalancerError) -> [ServerState] {
    ServerState.tasks(in: try await worker.servers())
  }
}

// MARK: - Change

extension LoadBalancer {
  private func bring(_ balancing: Balancing) async throws(LoadBalancerError) {
    let unchanged = Set(applied?.databases ?? [])
    let changedDatabases = balancing.databases.filter { !unchanged.contains($0) }
    let keepsCertificates = applied?.certificates == balancing.certificates
    let listeners = balancing.routing.map(ListenerMap.init)
    let newListeners = listeners == applied?.routing.map(ListenerMap.init) ? nil : listeners
    applied = nil
    // A failover waits neither for the rendering nor for the disk. The second call reports errors.
    try? await setRoles(of: changedDatabases)
    let rendering = await rendering(balancing)
    try await storeCertificates(of: balancing, areUnchanged: keepsCertificates)
    if rendering.isBehindProxy, !balancing.routed.isEmpty {
      try await configuration.provideFallbackCertificate()
    }
    try await listeners?.store(at: configuration.listenerMapFile)
    let file = ConfigurationFile(path: configuration.file)
    let previous = await file.read()
    let layout = rendering.layout
    let text = rendering.text(layout: layout)
    // A check reads the configuration of all stacks. Roles are only numbers in the file, and the worker checks new tasks.
    if text != previous { try await replaceFile(with: text, isChecked: layout != appliedLayout) }
    do throws(LoadBalancerError) {
      try await apply(
        rendering, layout: layout, keepsCertificates: keepsCertificates, newListeners: newListeners)
    } catch {
      // HAProxy may restart at any time, so restore the file that it runs with.
      if let previous { _ = try? await file.write(previous, checkedBy: configuration.program) }
      throw error
    }
    try await setRoles(of: changedDatabases)
    applied = balancing
    appliedLayout = layout
  }

  /// Includes the values that HAProxy has learned from its peers, if it runs, so that a reload keeps them.
  private func rendering(_ balancing: Balancing) async -> Rendering {
    let token = try? await worker.variable(Rendering.tokenVariable)
    var rendering = Rendering(
      balancing: balancing, configuration: configuration.withSettings(of: balancing), token: token ?? newToken
    )
    let learned = balancing.databases.flatMap { $0.peers.map($0.variable) } + rendering.peerTokenVariables
    if token != nil { rendering.variables = (try? await worker.variables(learned)) ?? [:] }
    for database in balancing.databases {
      rendering.variables[database.committedVariable] = database.committed.rawValue
      rendering.variables[database.effectiveVariable] =
        database.effective(given: rendering.variables).rawValue
    }
    rendering.hold = holder.settings
    rendering.parts = parts
    return rendering
  }

  private func storeCertificates(of balancing: Balancing, areUnchanged: Bool) async throws(LoadBalancerError)
  {
    let hasList = access(certificates.list, F_OK) == 0
    guard hasList ? !areUnchanged : !balancing.routed.isEmpty else { return }
    var store = certificates
    try await store.store(balancing.certificates)
    certificates = store
  }

  private func apply(
    _ rendering: Rendering, layout: Int, keepsCertificates: Bool, newListeners: ListenerMap?
  ) async throws(LoadBalancerError) {
    do throws(LoadBalancerError) {
      if try await worker.variable(Rendering.layoutVariable) == layout {
        // The map comes first, so that a new server gets no traffic for a port that it has not opened.
        if let newListeners {
          try await worker.replace(.map, named: configuration.listenerMapFile, with: newListeners.entries)
        }
        try await worker.setTasks(of: rendering.balancing.taskRoutes)
        if keepsCertificates || rendering.balancing.routed.isEmpty { return }
        return try await worker.setCertificates(certificates)
      }
    } catch {
      logger.info("a change of servers or certificates takes a reload", metadata: ["reason": "\(error)"])
    }
    // The check can take seconds, and a reload must not forget what the peers have said meanwhile, nor a hold.
    var latest = await self.rendering(rendering.balancing)
    latest.hold = holder.beginReload()
    defer { holder.endReload() }
    if latest.variables != rendering.variables || latest.hold != rendering.hold {
      try await replaceFile(with: latest.text(layout: layout), isChecked: false)
    }
    try await master.reload(extraMilliseconds: rendering.balancing.extraReloadMilliseconds)
    if latest.hold != HoldSettings() { await holder.renewLease() }
  }

  private func setRoles(of databases: [DatabaseProxy]) async throws(LoadBalancerError) {
    guard !databases.isEmpty else { return }
    for database in databases { try await worker.setRoles(of: database) }
    try await closeStaleSessions()
  }
}
