import Timing
public import WireFormat

extension Service: WireRecord {
  public static let blank = Self(name: "", template: .blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &template, required: "a service's template")
    coder.field(3, &mode, required: "a service's mode")
    coder.field(4, &placement, required: "a service's placement")
    coder.field(5, &restart, required: "a service's restart policy")
    coder.field(6, &update, required: "a service's update policy")
    coder.field(7, &rollback, required: "a service's rollback policy")
    coder.field(8, sorted: &labels)
    coder.field(9, &endpoint)
    coder.field(34, &job)
    coder.field(44, &updateCommands)
    coder.field(80, nonEmpty: &dependencies)
    coder.field(81, &replicaOrigin)
  }
}

extension ReplicaOrigin: WireRepresentable {}
extension RestartPolicy.Condition: WireRepresentable {}
extension UpdatePolicy.FailureAction: WireRepresentable {}
extension UpdatePolicy.Order: WireRepresentable {}

extension Service.Mode: WireRecord {
  public static let blank = global

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a service's mode") {
      $0.add(1, Self.replicated) { if case .replicated(let count) = $0 { count } else { nil } }
      $0.add(2, .global)
    }
  }
}

extension Placement: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &constraints)
    coder.field(2, &spread)
    coder.field(3, &maximumPerNode)
  }
}

extension Constraint: WireRecord {
  public static let blank = Self(attribute: .id, isEqual: false, value: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &attribute, required: "a constraint's attribute")
    coder.field(2, &isEqual)
    coder.field(3, &value)
  }
}

extension Constraint.Attribute: WireRecord {
  public static let blank = id

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a constraint's attribute") {
      $0.add(1, .id)
      $0.add(2, .hostname)
      $0.add(3, .role)
      $0.add(4, .zone)
      $0.add(5, .operatingSystem)
      $0.add(6, .architecture)
      $0.add(7, Self.label) { if case .label(let name) = $0 { name } else { nil } }
      $0.add(46, .address)
    }
  }
}

extension RestartPolicy: WireRecord {
  public static let blank = Self(delay: .zero, window: .zero)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &condition)
    coder.field(2, &delay)
    coder.field(3, &maximumAttempts)
    coder.field(4, &window)
    coder.field(5, &isUnstated)
  }
}

extension UpdatePolicy: WireRecord {
  public static let blank = Self(parallelism: 0, monitor: .zero)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &parallelism)
    coder.field(2, &delay)
    coder.field(3, &monitor)
    coder.field(4, &failureAction)
    coder.field(5, &maximumFailurePermille)
    coder.field(6, &order)
    coder.field(7, &isStopFirstWritten)
  }
}
