import ArgumentParser

/// A deliberate bug that the simulator must find. Each is a patch under `Tests/Planted`.
struct PlantedBug: Sendable {
  let name: String
  /// The directory of its patch.
  let area: String
  let summary: String
  /// The name of the scenario that finds it soonest; nil if the other attacks find it at once.
  let scenario: String?
  /// The invariant that must report it first; nil if any failure counts.
  let invariant: String?
  /// Switches it on in this process. Call it before the first simulation starts.
  let activate: @Sendable () -> Void
}

extension PlantedBug {
  static let absence = """
    this program has no planted bugs, and the PlantedBugs trait adds none. Run `Tests/run planted` in the \
    repository; it builds .build-planted/tree/.build/debug/tercet-sim, which has them
    """

  static func named(_ name: String) throws -> PlantedBug {
    if let bug = all.first(where: { $0.name == name }) { return bug }
    let names = all.map(\.name).joined(separator: ", ")
    throw ValidationError(
      all.isEmpty ? absence : "there is no planted bug named \(name); there are: \(names)")
  }
}
