internal import Quantities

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
  /// A database's measured files have about 5 KiB, and a standby's configuration is 0.4 KiB longer than a primary's.
  private static let leastDatabaseMargin = 1 << 10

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
      let margin = max(first / 10, item.resource == .databaseDirectory ? Self.leastDatabaseMargin : 0)
      guard last > first + margin else { return nil }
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
    switch item.resource {
    case .memory: SizeText(bytes: value).description
    case .managerDirectory, .databaseDirectory: "\(value) bytes"
    case .openFiles, .oldWorkers: "\(value)"
    }
  }
}
