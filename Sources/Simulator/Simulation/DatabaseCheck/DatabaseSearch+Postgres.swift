import Cluster

// MARK: Postgres and its driver

extension DatabaseSearch {
  /// The oldest step under way takes effect, by the rules of `PostgresServer.Steps`.
  ///
  /// - Parameter isProven: false if the step ends before it has seen that commits wait for a standby.
  mutating func performStep(on node: Int, isProven: Bool, _ state: inout DatabaseSearchState)
    -> CoreSteps.StepResult
  {
    let action = core.processes[state.nodes[node].process].steps[0].action
    var server = state.nodes[node].server
    guard DatabaseAction.mayTake(epoch: action.epoch, after: UInt64(server.directory.epoch)) else {
      return .failed
    }
    server.directory.epoch = UInt16(action.epoch)
    let result: CoreSteps.StepResult
    switch action.step {
    case .initialize:
      server.directory.hasData = true
      result = server.startPrimary(standby: 0, isProven: true)
    case .startPrimary(let standby):
      result = server.startPrimary(standby: core.handle(ofStandby: standby), isProven: isProven)
    case .synchronize(let standby):
      let name = core.handle(ofStandby: standby)
      result = server.isPrimary ? server.startPrimary(standby: name, isProven: isProven) : .failed
    case .admit(let standby):
      result = server.isPrimary ? .done : .failed
      if server.isPrimary, !server.waits(for: core.handle(ofStandby: standby)) {
        server.process = .primary(standby: 0, isProven: true)
      }
    case .follow(let upstream):
      result = server.follow(state.source(of: node), as: core.handle(ofStandby: upstream.standbyName))
    case .clone:
      guard !server.isPrimary, let source = state.source(of: node) else {
        result = .failed
        break
      }
      if !action.keepsFormerData { checkDiscarded(server.wal, for: source.wal, on: node, state) }
      let epoch = server.directory.epoch
      server = SmallServer(
        directory: .init(
          wal: source.wal, hasData: true, isMarkedStandby: true, epoch: epoch, copyEpoch: epoch))
      result = .done
    case .configure: result = server.process == .stopped ? .failed : .done
    case .stop:
      stop(&server, on: node, &state)
      result = .done
    case .promote: result = server.promote(on: node)
    case .maintain, .retire: preconditionFailure("no operator of the search asks for \(action.step)")
    }
    // A standby that is connected stays so.
    let wasOpen = state.nodes[node].server.isPrimary && !server.rejectsPeer
    server.rejectsPeer = server.isPrimary && action.members.count < 2 && !wasOpen
    state.nodes[node].server = server
    state.acknowledgeIfAlone(on: node)
    return result
  }

  /// A primary that shuts down waits until a connected standby has its shutdown checkpoint.
  private mutating func stop(_ server: inout SmallServer, on node: Int, _ state: inout DatabaseSearchState) {
    if server.isPrimary {
      server.directory.wal.append(.shutdownCheckpoint(node: node))
      server.directory.isShutDown = true
      server.waiting = 0
      let isStreaming = state.streamName(of: 1 - node) != nil && !state.isDelayed(.stream, on: 1 - node)
      state.nodes[node].server = server
      if isStreaming { stream(to: 1 - node, &state) }
    }
    server.crash()
  }

  /// A standby receives all WAL of its primary, which then answers the clients that wait for it.
  mutating func stream(to node: Int, _ state: inout DatabaseSearchState) {
    let standby = state.nodes[node].server
    let source = state.nodes[1 - node].server
    if !source.wal.begins(with: standby.wal) {
      violate(
        .historiesStayApart,
        "\(CoreSteps.names[node]) has \(standby.wal) and streams from a primary that has \(source.wal)")
    }
    state.nodes[node].server.directory.wal = source.wal
    if source.wal.timeline > standby.wal.timeline { state.nodes[node].server.directory.wasPrimary = false }
    if case .standby(let name) = standby.process, source.waits(for: name) { state.acknowledge(on: 1 - node) }
  }
}

extension DatabaseSearchState {
  mutating func commit(_ number: UInt8, on node: Int) {
    nodes[node].server.directory.wal.append(.commit(number))
    nodes[node].server.waiting |= 1 << number
    acknowledgeIfAlone(on: node)
  }

  fileprivate mutating func acknowledgeIfAlone(on node: Int) {
    if nodes[node].server.waits(for: 0) { acknowledge(on: node) }
  }
}

extension SmallServer {
  /// Whether it is a primary whose commits wait for this standby; 0 stands for none.
  func waits(for name: Handle) -> Bool { if case .primary(name, _) = process { true } else { false } }

  fileprivate mutating func startPrimary(standby: Handle, isProven: Bool) -> CoreSteps.StepResult {
    guard directory.hasData, !directory.isMarkedStandby else { return .failed }
    process = .primary(standby: standby, isProven: isProven || standby == 0)
    directory.isShutDown = false
    directory.wasPrimary = true
    return .done
  }

  fileprivate mutating func follow(_ source: SmallServer?, as name: Handle) -> CoreSteps.StepResult {
    guard directory.hasData, !isPrimary else { return .failed }
    if process != .stopped {
      process = .standby(name: name)
      return source.map(passesExamination) == false ? .refused : .done
    }
    if !directory.isMarkedStandby {
      guard directory.isShutDown else { return .refused }
      guard let source else { return .failed }
      guard passesExamination(by: source) else { return .refused }
    }
    directory.isMarkedStandby = true
    directory.isShutDown = false
    process = .standby(name: name)
    return .done
  }

  fileprivate mutating func promote(on node: Int) -> CoreSteps.StepResult {
    if !isPrimary {
      guard directory.isMarkedStandby || directory.promotionEpoch == directory.epoch else { return .failed }
      directory.wal.append(.promotion(node: node))
      directory.isMarkedStandby = false
      directory.promotionEpoch = directory.epoch
    }
    return startPrimary(standby: 0, isProven: true)
  }
}
