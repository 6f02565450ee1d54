import Raft

// MARK: Layouts of services and volumes

extension ScenarioDrawing {
  private static let volumeNames = ["data", "logs", "certs", "index"]
  private static let serviceNames = ["app", "search", "proxy"]
  private static let jobNames = ["pack", "export"]

  /// The stack `files` is deployed, and operators work on it during the faults. Recoveries are rare, so each has it.
  /// It doubles the cost of a run.
  var layoutEpisode: [Scenario.Step] {
    guard hasExtras, !recovery.isEmpty || dice.isOne(in: 6, "layout") else { return [] }
    var layout = firstLayout
    var timed: [(time: Duration, operation: Operation)] = [(.zero, .stack(.deploy(layout)))]
    timed += layout.imported.map { (.seconds(1), .volume(.restore, of: $0)) }
    timed += layout.backedUp.map { (.seconds(2), .volume(.backup, of: $0)) }
    if case .at(let isolation)? = recovery.first?.trigger {
      let time = Duration.milliseconds(isolation.milliseconds - dice.below(3_000, "lead of the lost move"))
      timed.append((time, .volume(.move, of: layout.members[0].name)))
    }
    var time = Duration.zero
    for number in 1...UInt64(20) {
      let own = Dice(chance: dice.chance, domain: .scenario, salt: number)
      // Short pauses let an operation meet the one before.
      time = time + .milliseconds(own.below(own.pick([3_000, 12_000], "scale of the pause"), "pause"))
      guard time < Self.faultTime + .seconds(20) else { break }
      switch own.weighted([14, 4, 2, 1], "kind of operation") {
      case 0: timed.append((time, volumeOperation(in: layout, own)))
      case 1:
        layout = self.layout(after: layout, own)
        timed.append((time, .stack(.deploy(layout))))
      case 2: timed.append((time, .stack(.rollBack(service: own.pick(layout.members, "service").name))))
      default:
        timed.append((time, .stack(.remove)))
        time = time + .milliseconds(own.below(4_000, "time without the stack"))
        timed.append((time, .stack(.deploy(layout))))
      }
    }
    return timed.map { .init(.at($0.time), [.operate($0.operation, via: nil)]) }
  }

  private var firstLayout: VolumeLayout {
    var layout = layout(after: nil, dice)
    if beginsOlder {
      // The older program knows neither jobs nor backups.
      layout = VolumeLayout(members: layout.members.filter { !$0.isJob })
    } else if dice.isOne(in: 5, "imported volumes") {
      (layout.imported, layout.backedUp) = (layout.backedUp, [])
    }
    return layout
  }

  /// Half of the services and most backups stay as they were. All constraints name one zone, because services that no
  /// node can serve together get copies of their own.
  private func layout(after former: VolumeLayout?, _ own: Dice) -> VolumeLayout {
    let zone: String? = own.pick([nil, nil, nil, "a", "b"], "zone of the constraints")
    var layout = VolumeLayout()
    for name in Self.serviceNames + Self.jobNames {
      let stays = former != nil && own.isOne(in: 2, "\(name) stays")
      guard var member = stays ? former?.members.first(where: { $0.name == name }) : member(name, own)
      else { continue }
      member.zone = own.isOne(in: 3, "constraint of \(name)") ? zone : nil
      layout.members.append(member)
    }
    let share = dice.pick([0, 1, 1, 2], "share of backups")
    layout.backedUp = layout.volumes.filter {
      (dice.below(2, "backup of \($0)") < share) != own.isOne(in: 8, "other backup of \($0)")
    }
    return layout
  }

  private func member(_ name: String, _ own: Dice) -> VolumeLayout.Member? {
    let isJob = Self.jobNames.contains(name)
    guard name == Self.serviceNames[0] || own.below(3, "has \(name)") < (isJob ? 1 : 2) else { return nil }
    let count: UInt64 = isJob || own.isOne(in: 2, "second volume of \(name)") ? 2 : 1
    let volumes = Set((0..<count).map { own.pick(Self.volumeNames, "volume of \(name)", $0) }).sorted()
    return .init(
      name: name,
      uses: volumes.map { .init(volume: $0, isReadOnly: own.isOne(in: 3, "\(name) reads \($0)")) },
      isJob: isJob, startsFirst: !isJob && own.isOne(in: 3, "order of \(name)"))
  }

  /// Each run has its own weights, so that some never give any data up.
  private func volumeOperation(in layout: VolumeLayout, _ own: Dice) -> Operation {
    let weights: [UInt64] = VolumeOperation.allCases.map {
      dice.pick($0 == .move ? [2, 6] : [0, 1, 2], "weight of volume \($0.rawValue)")
    }
    let operation = VolumeOperation.allCases[own.weighted(weights, "volume operation")]
    let subjects = operation.namesService ? layout.members.map(\.name) : layout.volumes
    let node = own.pick(nodes.filter { $0.zone != nodes.last?.zone }, "node")
    return .volume(
      operation, of: own.pick(subjects, "subject"),
      on: operation.takesNode && own.isOne(in: 3, "names a node") ? .named(node.name) : nil)
  }
}
