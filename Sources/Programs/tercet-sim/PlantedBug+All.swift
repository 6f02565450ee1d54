extension PlantedBug {
  /// `Tests/Planted/plant` replaces this file in its patched copy of the sources.
  static let all: [PlantedBug] = []
}
