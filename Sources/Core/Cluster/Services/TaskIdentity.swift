public import WireFormat

/// The place of a task in its service. A container keeps it in its labels, so it is known after the log has removed the
/// task.
public struct TaskIdentity: Hashable, Sendable {
  public var service: ServiceName
  public var slot: Int
  public var revision: UInt64

  public init(service: ServiceName, slot: Int, revision: UInt64) {
    self.service = service
    self.slot = slot
    self.revision = revision
  }
}

extension DesiredTask {
  public var identity: TaskIdentity { TaskIdentity(service: service, slot: slot, revision: revision) }
}

extension TaskReport {
  /// Whether the task belongs to a service, and to one of its slots if `slot` is given.
  ///
  /// A node of a release up to 95c5fab4 reports no identity. Only for such a node the container's name is read.
  public func isOf(_ service: ServiceName, slot: Int? = nil) -> Bool {
    if let identity { return identity.service == service && identity.slot == slot ?? identity.slot }
    let parts = name.split(separator: ".")
    guard parts.count >= 3, let named = Int(parts[parts.count - 2]) else { return false }
    return named == slot ?? named && name == "\(service.stack)_\(service.service).\(named).\(task)"
  }
}

extension TaskIdentity: WireRecord {
  public static let blank = Self(service: .blank, slot: 0, revision: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &service, required: "a task's service")
    coder.field(2, &slot)
    coder.field(3, &revision)
    coder.skipUnknownFields()
  }
}
