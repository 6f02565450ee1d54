public import WireFormat

/// Less common settings of a container.
public struct ContainerOptions: Hashable, Codable, Sendable {
  /// `dns_search`
  public var searchDomains: [String] = []
  /// `dns_opt`
  public var resolverOptions: [String] = []
  /// `group_add`
  public var addedGroups: [String] = []
  /// `tty`
  public var hasTerminal: Bool
  /// `stdin_open`
  public var keepsInputOpen = false
  /// `oom_score_adj`: from -1000 to 1000.
  public var outOfMemoryScore = 0
}

extension ContainerOptions {
  public init() { hasTerminal = false }
}

extension ContainerOptions: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &searchDomains)
    coder.field(2, &resolverOptions)
    coder.field(3, &addedGroups)
    coder.field(4, &hasTerminal)
    coder.field(5, &keepsInputOpen)
    coder.field(6, &outOfMemoryScore)
  }
}
