// Each property forwards to its namesake in `Fields`.
extension Database {
  @inlinable public var stack: String {
    _read { yield fields.value.stack }
    _modify { yield &fields.value.stack }
  }

  @inlinable public var mode: Mode {
    _read { yield fields.value.mode }
    _modify { yield &fields.value.mode }
  }

  @inlinable public var condition: Condition {
    _read { yield fields.value.condition }
    _modify { yield &fields.value.condition }
  }

  @inlinable public var lineage: Lineage {
    _read { yield fields.value.lineage }
    _modify { yield &fields.value.lineage }
  }

  @inlinable public var upgrade: DatabaseUpgrade? {
    _read { yield fields.value.upgrade }
    _modify { yield &fields.value.upgrade }
  }

  @inlinable public var vacuum: VacuumRun? {
    _read { yield fields.value.vacuum }
    _modify { yield &fields.value.vacuum }
  }

  @inlinable public var parameterChange: ParameterChange? {
    _read { yield fields.value.parameterChange }
    _modify { yield &fields.value.parameterChange }
  }

  @inlinable public var request: DatabaseRequest? {
    _read { yield fields.value.request }
    _modify { yield &fields.value.request }
  }

  @inlinable public var transitions: [DatabaseTransition] {
    _read { yield fields.value.transitions }
    _modify { yield &fields.value.transitions }
  }
}
