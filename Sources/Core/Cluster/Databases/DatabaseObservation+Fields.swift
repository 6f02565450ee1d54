public import Raft

// Each property forwards to its namesake in `Fields`.
extension DatabaseObservation {
  @inlinable public var database: String {
    _read { yield fields.value.database }
    _modify { yield &fields.value.database }
  }

  @inlinable public var data: Data {
    _read { yield fields.value.data }
    _modify { yield &fields.value.data }
  }

  @inlinable public var server: Server {
    _read { yield fields.value.server }
    _modify { yield &fields.value.server }
  }

  @inlinable public var epoch: UInt64 {
    _read { yield fields.value.epoch }
    _modify { yield &fields.value.epoch }
  }

  @inlinable public var isUnproven: Bool {
    _read { yield fields.value.isUnproven }
    _modify { yield &fields.value.isUnproven }
  }

  @inlinable public var responsiveness: Responsiveness {
    _read { yield fields.value.responsiveness }
    _modify { yield &fields.value.responsiveness }
  }

  @inlinable public var findings: [ServerFinding] {
    _read { yield fields.value.findings }
    _modify { yield &fields.value.findings }
  }

  @inlinable public var warnings: [String] {
    _read { yield fields.value.warnings }
    _modify { yield &fields.value.warnings }
  }

  @inlinable public var maintenance: MaintenanceObservation {
    _read { yield fields.value.maintenance }
    _modify { yield &fields.value.maintenance }
  }

  @inlinable public var backup: BackupObservation? {
    _read { yield fields.value.backup }
    _modify { yield &fields.value.backup }
  }

  @inlinable public var completedRequest: Index {
    _read { yield fields.value.completedRequest }
    _modify { yield &fields.value.completedRequest }
  }

  @inlinable public var pendingRestart: [String] {
    _read { yield fields.value.pendingRestart }
    _modify { yield &fields.value.pendingRestart }
  }

  @inlinable public var verdict: ParameterVerdict? {
    _read { yield fields.value.verdict }
    _modify { yield &fields.value.verdict }
  }

  @inlinable public var needsConfiguration: Bool {
    _read { yield fields.value.needsConfiguration }
    _modify { yield &fields.value.needsConfiguration }
  }

  @inlinable public var collationVersions: [Setting] {
    _read { yield fields.value.collationVersions }
    _modify { yield &fields.value.collationVersions }
  }

  @inlinable public var overrides: [Setting]? {
    _read { yield fields.value.overrides }
    _modify { yield &fields.value.overrides }
  }
}
