public import Raft
public import WireFormat

/// An operator's change of the `ClusterSettings`, or a decision of the leader.
public enum SettingsChange: Hashable, Sendable {
  /// The operator's request.
  case tolerance(Tolerance)
  /// Sets all of these `SettingName`s or none. An empty value removes a setting with its `SettingName.group`.
  case values([Setting])
  /// Gives a new cluster its settings. It precedes the first rise of the feature level, after which the cluster
  /// would look like an upgraded one.
  case initialize(Tolerance)
  /// Every guard has the tolerance that this entry chose.
  case endFormerTolerance(replacedAt: Index)
  /// A stage of the recovery, from `tercet cluster recover --from` with the exported cluster, and from
  /// `tercet cluster confirm`.
  case recovery(RecoveryStage, of: String = "")

  var summary: String {
    switch self {
    case .tolerance(let tolerance): "set tolerance=\(tolerance)"
    case .initialize(let tolerance): "the new cluster has tolerance=\(tolerance)"
    case .endFormerTolerance: "the shorter tolerance is in force"
    case .recovery(.rehearsal, _): "begin a recovery, as a rehearsal until it is confirmed"
    case .recovery(.confirmed, _): "confirm the recovery"
    case .values(let changes):
      "set " + changes.prefix(SettingName.allCases.count).map(Self.summary).joined(separator: " ")
    }
  }

  /// The history also has refused entries, in which a secret may stand under any name.
  private static func summary(of change: Setting) -> String {
    guard let name = SettingName(rawValue: change.name) else { return "(unknown)" }
    let value = name.refusal(of: change.value) == nil ? name.masked(change.value) : "(invalid)"
    return "\(change.name)=\(value.prefix(2_000))\(value.count > 2_000 ? "…" : "")"
  }
}

extension SettingsChange: WireRecord {
  public static let blank = tolerance(.blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a change of settings") {
      $0.add(1, Self.tolerance) { if case .tolerance(let tolerance) = $0 { tolerance } else { nil } }
      $0.add(2, Self.initialize) { if case .initialize(let tolerance) = $0 { tolerance } else { nil } }
      $0.add(3, Self.endFormerTolerance) {
        if case .endFormerTolerance(let index) = $0 { index } else { nil }
      }
      $0.add(4, at: 1, Self.values) { if case .values(let changes) = $0 { changes } else { nil } }
      $0.add(10, at: 1, 2, Self.recovery) {
        if case .recovery(let stage, let source) = $0 { (stage, source) } else { nil }
      }
    }
  }
}

extension State {
  mutating func change(_ change: SettingsChange, time: Int64) -> Outcome {
    if case .recovery(let stage, let source) = change {
      return enter(stage, of: String(source.prefix(256)), time: time)
    }
    if case .initialize = change, featureLevel > .first { return .unchanged }
    return settings.apply(change, at: appliedIndex)
  }
}
