import Timing

// Releases up to 95c5fab4 write no `isStopFirstWritten`, so the key is present only if it is true.

extension UpdatePolicy {
  private enum CodingKeys: String, CodingKey {
    case parallelism, delay, monitor, failureAction, maximumFailurePermille, order, isStopFirstWritten
  }

  public init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: CodingKeys.self)
    self.init(
      parallelism: try container.decode(Int.self, forKey: .parallelism),
      delay: try container.decode(Duration.self, forKey: .delay),
      monitor: try container.decode(Duration.self, forKey: .monitor),
      failureAction: try container.decode(FailureAction.self, forKey: .failureAction),
      maximumFailurePermille: try container.decode(Int.self, forKey: .maximumFailurePermille),
      order: try container.decode(Order.self, forKey: .order))
    isStopFirstWritten = try container.decodeIfPresent(Bool.self, forKey: .isStopFirstWritten) ?? false
  }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: CodingKeys.self)
    try container.encode(parallelism, forKey: .parallelism)
    try container.encode(delay, forKey: .delay)
    try container.encode(monitor, forKey: .monitor)
    try container.encode(failureAction, forKey: .failureAction)
    try container.encode(maximumFailurePermille, forKey: .maximumFailurePermille)
    try container.encode(order, forKey: .order)
    if isStopFirstWritten { try container.encode(true, forKey: .isStopFirstWritten) }
  }
}
