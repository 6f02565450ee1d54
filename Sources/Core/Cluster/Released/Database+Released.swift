extension Database {
  /// Refuses a lower limit: older managers do not raise a standby's limits to its primary's.
  func releasedRefusal(of new: DatabaseSpecification, at level: FeatureLevel) -> String? {
    for limit in DatabaseParameters.standbyLimits where level < .lowersDatabaseLimits {
      func value(_ specification: DatabaseSpecification) -> Int {
        Int(specification.parameters[limit.name] ?? limit.value) ?? 0
      }
      guard value(new) < value(specification) else { continue }
      return
        "database \(new.name): \(limit.name) cannot be lowered: a standby needs as much as its primary has; "
        + "leave it at \(value(specification)) or more"
    }
    return nil
  }

  /// Below `FeatureLevel.recordsCommitPositions` only the mode shows which copies a takeover abandons.
  mutating func recordReleasedTakeover(on node: String, at level: FeatureLevel) {
    let abandoned = completeCopies.contains(node) ? [] : completeCopies
    guard level < .recordsLostCopies else { return lineage.giveUp(abandoned, for: node) }
    lineage.completeness = abandoned.isEmpty ? .complete : .inDoubt
  }
}

extension DatabaseObservation {
  /// Without the fields that a manager at `FeatureLevel.first` cannot read.
  public var atFirstLevel: DatabaseObservation {
    var plain = DatabaseObservation(
      database: database, data: data, server: isBusy ? .busy(.unknown) : server, epoch: epoch)
    if let contents {
      plain.data = .present(
        systemIdentifier: contents.systemIdentifier, timeline: contents.timeline, standby: isMarkedAsStandby,
        shutdown: contents.shutdown)
    }
    if var primary {
      for index in primary.standbys.indices { primary.standbys[index].replayed = nil }
      plain.server = .primary(
        position: primary.position, synchronousStandby: primary.synchronousStandby, standbys: primary.standbys
      )
    }
    if reachesPrimary { plain.follower?.link = .unconfirmed }
    plain.follower?.isReplayPaused = false
    plain.follower?.replayDelay = nil
    plain.follower?.isBlockedByReaders = false
    return plain
  }
}
