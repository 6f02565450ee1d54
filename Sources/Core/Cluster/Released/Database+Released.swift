extension Database {
  /// Below `FeatureLevel.lowersDatabaseLimits` a lower limit is refused.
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
