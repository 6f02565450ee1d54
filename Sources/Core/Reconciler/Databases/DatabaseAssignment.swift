import Cluster

/// The log's demands on one database's server on this node, as every pass needs them.
struct DatabaseAssignment: Hashable, Sendable {
  let duty: Database.Duty
  /// The name under which this node's server connects as a standby.
  let standbyName: String
  /// The value of `Database.effectiveSpecification`.
  @Indirect var specification: DatabaseSpecification
  /// The value of `State.ownNetworks`.
  let ownNetworks: [IPPrefix]
  /// The value of `State.restoresOpenSegments`.
  let reliesOnOpenSegment: Bool

  init(of database: Database, on node: String, ownNetworks: [IPPrefix], reliesOnOpenSegment: Bool) {
    self.ownNetworks = ownNetworks
    self.reliesOnOpenSegment = reliesOnOpenSegment
    duty = database.duty(of: node)
    standbyName = database.standbyName(of: node)
    specification = database.effectiveSpecification
  }
}
