import Cluster
import Timing

// MARK: Holds, recoveries and cancellations

extension ClusterSimulation {
  mutating func operate(_ request: ClusterRequest, onStack stack: String, via index: Int) -> [UInt64] {
    if request == .confirm { return confirmRecovery(via: index) }
    if request == .adopt { leaveSoleCopies() }
    guard request.namesStack else { return recoverLostStack(via: index) }
    if request == .hold, stack == ExampleStack.web.stack { desk.hasHeld = true }
    return [submit(.volume(.hold(stack: stack, request == .hold, owner: .recovery)), to: index)]
  }

  mutating func cancelOperation(ofKind kind: String?, via index: Int) -> [UInt64] {
    let fitting = operations.running.filter {
      $0.id.cancellation != nil && kind ?? $0.kind.rawValue == $0.kind.rawValue
    }
    guard !fitting.isEmpty else { return [] }
    let chosen = fitting[Int(chance.below(UInt64(fitting.count), .client, 6 << 32, events))]
    return chosen.id.cancellation.map { [submit($0, to: index)] } ?? []
  }

  /// Acts as `tercet cluster recover`, which can be repeated.
  private mutating func recoverLostStack(via index: Int) -> [UInt64] {
    guard volumes.isActive, let state = newestState else { return [] }
    let stack = ExampleStack.lostStack(zones: dataZones)
    addLostBackups(of: stack)
    let owners = [BackupOwner(cluster: ExampleStack.lost, stanzas: [])]
    var intents: [Intent] = [.deploy(stack)] + stack.databases.map { .backup($0.name, .inherit(owners)) }
    if let copies = desk.soleCopies { intents.append(.adoption(.expect(copies))) }
    intents.append(.volume(.beginBatch(.recover(stacks: [stack.name]))))
    let first =
      state.stacks.contains(stack.name)
      ? intents.removeFirst() : .volume(.hold(stack: stack.name, true, owner: .recovery))
    return [submit(first, then: intents, to: index)]
  }

  /// Puts the backups that another cluster has made of an imported stack into the repository.
  mutating func addLostBackups(of stack: Stack) {
    let cluster = ExampleStack.lost
    var point = RestorePoint(milliseconds: 1_700_000_000_000)
    for database in stack.databases {
      var data = DatabaseModel()
      data.identifier = 1
      var stanza = Stanza(cluster, of: database.name, cluster: cluster, data: data)
      stanza.addBackup("last", at: point.milliseconds - 60_000)
      stanza.archive(data, at: point.milliseconds, point: "last")
      point.record = .init(
        stanza: cluster, name: "last", timeline: data.timeline, position: data.wal.position)
      backups.stanzas[cluster] = stanza
    }
    for volume in stack.volumes ?? []
    where volume.awaitsRestore == true && volumes[volume.source].backup == nil {
      volumes[volume.source].backup = (cluster, point)
    }
  }
}
