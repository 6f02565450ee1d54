import ArgumentParser

/// A deliberate bug that the simulator must find. Each is a patch under `Tests/Planted`.
struct PlantedBug: Sendable {
  let name: String
  /// The directory of the bug's patch.
  let area: String
  let summary: String
  /// The name of the scenario that finds it soonest; nil if the other attacks find it at once.
  let scenario: String?
  /// The invariant that must report it first; nil if any failure counts.
  let invariant: String?
  /// The name of another bug that is switched on with it.
  let included: String?
  /// Switches it on in this process, in place of any other. Call it while no simulation runs.
  let activate: @Sendable () -> Void
}

extension PlantedBug {
  static let absence = """
    this program has no planted bugs. Run `Tests/run planted` in the repository; it builds \
    .build-planted/tree/.build/debug/tercet-sim, which has them
    """

  /// Whether the attack also fails with only the included bug, so that its failure says nothing about this one.
  func failsWithoutOwnHunks(_ attack: Attack) -> Bool {
    guard let other = Self.all.first(where: { $0.name == included }) else { return false }
    other.activate()
    defer { activate() }
    return attack.run() != nil
  }

  static func named(_ name: String) throws -> PlantedBug {
    if let bug = all.first(where: { $0.name == name }) { return bug }
    let names = all.map(\.name).joined(separator: ", ")
    throw ValidationError(
      all.isEmpty ? absence : "there is no planted bug named \(name); there are: \(names)")
  }
}
