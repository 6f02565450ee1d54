/// The zones' resource usage, sampled between scenarios.
typealias Footprint = [Growth.Item: Int]

/// Compares a lab's footprint at its end with that of its first ten minutes.
struct Growth {
  enum Resource: String, CaseIterable {
    case memory = "manager's memory"
    case openFiles = "manager's open files"
    case oldWorkers = "HAProxy's old workers"
    case managerDirectory = "manager's directory"
    case databaseDirectory = "database's directory"

    var isBytes: Bool { self != .openFiles && self != .oldWorkers }
  }

  struct Item: Hashable {
    var resource: Resource
    var zone: Zone
  }

  static let items = Resource.allCases.flatMap { resource in
    ([.oldWorkers, .databaseDirectory].contains(resource) ? Zone.data : Zone.allCases).map {
      Item(resource: resource, zone: $0)
    }
  }

  static let warmUpSeconds = 600.0
  /// The minimum tolerance for directory sizes: in a nearly empty directory, one new file exceeds 10%.
  private static let leastDirectoryMargin = 1 << 20

  /// The largest values, because a manager that a scenario has just restarted is smaller than usual.
  private var baseline: Footprint = [:]
  private var isWarm = false

  /// Whether the first ten minutes are over, and a later scenario has ended.
  private(set) var isComparable = false

  /// The first scenario that ends after the ten minutes still belongs to them.
  mutating func record(at seconds: Double, _ footprint: () -> Footprint) {
    isComparable = isWarm
    guard !isWarm else { return }
    baseline.merge(footprint(), uniquingKeysWith: max)
    isWarm = seconds >= Self.warmUpSeconds
  }

  func findings(at end: Footprint) -> [Finding] {
    Self.items.compactMap { item in
      let name = "the \(item.resource.rawValue) in \(item.zone)"
      guard let first = baseline[item], let last = end[item] else {
        return Finding(.noGrowth, "\(name) cannot be read")
      }
      let isDirectory = [.managerDirectory, .databaseDirectory].contains(item.resource)
      guard last > first + max(first / 10, isDirectory ? Self.leastDirectoryMargin : 0) else { return nil }
      return Finding(.noGrowth, "\(name) grew from \(text(first, of: item)) to \(text(last, of: item))")
    }
  }

  /// A line for each resource, such as `manager's open files: a 40 to 41, b 38 to 38`.
  func lines(at end: Footprint) -> [String] {
    Resource.allCases.map { resource in
      let changes = Self.items.filter { $0.resource == resource }.map { item in
        let values = [baseline[item], end[item]].map { $0.map { text($0, of: item) } ?? "unknown" }
        return "\(item.zone) \(values.joined(separator: " to "))"
      }
      return "\(resource.rawValue): \(changes.joined(separator: ", "))"
    }
  }

  private func text(_ value: Int, of item: Item) -> String {
    item.resource.isBytes ? "\((Double(value) / Double(1 << 20)).tenths) MiB" : "\(value)"
  }
}
