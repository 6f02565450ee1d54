public import WireFormat

/// One of the revisions that a service keeps.
public struct ServiceRevision: Hashable, Sendable {
  public var service: ServiceName
  public var number: UInt64

  public init(service: ServiceName, number: UInt64) {
    self.service = service
    self.number = number
  }
}

extension ServiceRevision: WireRecord {
  public static let blank = Self(service: .blank, number: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &service)
    coder.field(2, &number)
  }
}
