import Cluster

// MARK: Layouts of services and volumes

extension SiteDrawing {
  private static let volumeNames = ["data", "logs", "certs", "index"]
  private static let serviceNames = ["app", "search", "proxy"]
  private static let jobNames = ["pack", "export"]

  var firstLayout: VolumeLayout {
    var layout = layout(after: nil, dice)
    if dice.isOne(in: 5, "imported volumes") {
      layout.imported = layout.backedUp
      layout.backedUp = []
    }
    return layout
  }

  /// Deploys the stack `files`, and restores the volumes that it imports. Nil for a site without that stack.
  var layoutDeployment: Episode? {
    guard let layout else { return nil }
    let first = Episode(.request, weight: 0, .operate(.stack(.deploy(layout)), via: nil))
    return layout.imported.reduce(first) { $0.at(1_000, ask: .volume(.restore, of: $1)) }
  }

  /// Half of the services and most backups stay as they were. All constraints name one zone, because services that no
  /// node can serve together get copies of their own.
  func layout(after former: VolumeLayout?, _ own: Dice) -> VolumeLayout {
    let zone: String? = own.pick([nil, nil, nil, dataZones.first, dataZones.last], "zone of the constraints")
    var layout = VolumeLayout()
    for name in Self.serviceNames + Self.jobNames {
      let stays = former != nil && own.isOne(in: 2, "\(name) stays")
      guard var member = stays ? former?.members.first(where: { $0.name == name }) : member(name, own)
      else { continue }
      member.zone = own.isOne(in: 3, "constraint of \(name)") ? zone : nil
      // Replicas without a constraint get the whole deploy refused, so they are rarer.
      let odds = member.zone == nil ? 25 : 2
      member.replicas = !member.isJob && own.isOne(in: odds, "replicas of \(name)") ? 2 : 1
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
    guard name == Self.serviceNames[0] || own.below(4, "has \(name)") < (isJob ? 1 : 2) else { return nil }
    let count: UInt64 = isJob || own.isOne(in: 2, "second volume of \(name)") ? 2 : 1
    let volumes = Set((0..<count).map { own.pick(Self.volumeNames, "volume of \(name)", $0) }).sorted()
    return .init(
      name: name,
      uses: volumes.map { .init(volume: $0, isReadOnly: own.isOne(in: 3, "\(name) reads \($0)")) },
      isJob: isJob, startsFirst: !isJob && own.isOne(in: 3, "order of \(name)"),
      bindsFile: own.isOne(in: 3, "file of \(name)"))
  }
}
