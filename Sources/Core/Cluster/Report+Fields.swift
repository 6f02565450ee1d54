// Each property forwards to its namesake in `Fields`.
extension Report {
  @inlinable public var tasks: [TaskReport] {
    _read { yield fields.value.tasks }
    _modify { yield &fields.value.tasks }
  }

  @inlinable public var databases: [DatabaseObservation] {
    _read { yield fields.value.databases }
    _modify { yield &fields.value.databases }
  }

  @inlinable public var acknowledged: [AcknowledgedPosition] {
    _read { yield fields.value.acknowledged }
    _modify { yield &fields.value.acknowledged }
  }

  @inlinable public var problems: [Problem] {
    _read { yield fields.value.problems }
    _modify { yield &fields.value.problems }
  }

  @inlinable public var images: [ImageReport] {
    _read { yield fields.value.images }
    _modify { yield &fields.value.images }
  }

  @inlinable public var refusedImages: [String] {
    _read { yield fields.value.refusedImages }
    _modify { yield &fields.value.refusedImages }
  }

  @inlinable public var oneOffs: [TaskID] {
    _read { yield fields.value.oneOffs }
    _modify { yield &fields.value.oneOffs }
  }

  @inlinable public var challenges: [UInt64] {
    _read { yield fields.value.challenges }
    _modify { yield &fields.value.challenges }
  }

  @inlinable public var volumeSteps: [VolumeStepReport] {
    _read { yield fields.value.volumeSteps }
    _modify { yield &fields.value.volumeSteps }
  }

  @inlinable public var lacksEngine: Bool {
    _read { yield fields.value.lacksEngine }
    _modify { yield &fields.value.lacksEngine }
  }

  @inlinable public var network: NetworkReport? {
    _read { yield fields.value.network }
    _modify { yield &fields.value.network }
  }

  @inlinable public var outside: OutsideReport? {
    _read { yield fields.value.outside }
    _modify { yield &fields.value.outside }
  }

  @inlinable public var ingresses: [IngressReport] {
    _read { yield fields.value.ingresses }
    _modify { yield &fields.value.ingresses }
  }

  @inlinable public var guardKey: [UInt8] {
    _read { yield fields.value.guardKey }
    _modify { yield &fields.value.guardKey }
  }

  @inlinable public var unheard: [String]? {
    _read { yield fields.value.unheard }
    _modify { yield &fields.value.unheard }
  }

  @inlinable public var holds: HoldReport {
    _read { yield fields.value.holds }
    _modify { yield &fields.value.holds }
  }

  @inlinable public var isShuttingDown: Bool {
    _read { yield fields.value.isShuttingDown }
    _modify { yield &fields.value.isShuttingDown }
  }
}
