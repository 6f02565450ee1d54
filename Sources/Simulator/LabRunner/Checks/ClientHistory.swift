import Simulation

/// All requests and responses of one run's clients. Times are seconds since the scenario's time zero.
package struct ClientHistory: Codable, Sendable {
  /// One `INSERT`.
  package struct Write: Codable, Sendable {
    var database = ExampleStack.database
    var zone: Zone
    var rows: ClosedRange<Int>
    var sent: Double
    var answered = 0.0
    /// The server's timeline; nil unless the rows were acknowledged.
    var timeline: Int?
    var error: String?
  }

  /// One request to a manager.
  package struct Call: Codable, Sendable {
    enum Result: String, Codable { case done, refused, unknown }

    var zone: Zone
    var summary: String
    var called: Double
    var returned = 0.0
    var result = Result.unknown
    var error: String?
    /// Values by register.
    var writes: [String: Int]?
    var reads: [String: Int]?
    var disruption: Disturbance.Disruption?
    /// The zone whose copy is to serve, although it may lack rows.
    var chosenCopy: Zone?
    /// The entry that carried it.
    var index: UInt64?
    var order: RestoreOrder?
  }

  /// The details of a request for a restore in place that the cluster's history does not show.
  struct RestoreOrder: Codable, Sendable {
    /// A database, or `stack/volume`.
    var subject: String
    /// The time to restore to; nil for the newest state.
    var point: Double?
    /// The connected volumes without backups, which start empty on another node.
    var abandoned: [String] = []
  }

  package struct Visit: Codable, Sendable {
    var zone: Zone
    var began: Double
    var ended: Double
    var error: String?
  }

  /// A page that was cached and then changed.
  package struct Page: Codable, Sendable {
    var path: String
    /// When its purge was answered.
    var changed: Double
    var isPurged: Bool
    /// The zones whose caches have served the new version.
    var freshIn: [Zone] = []
  }

  /// A cache served the old version of a page after its purge was acknowledged.
  package struct StaleRead: Codable, Sendable {
    var zone: Zone
    var path: String
    var began: Double
    var age: Double
    /// The zone's `/cache` had just answered 200. It is asked only about pages that are older than the limit.
    var claimsFresh: Bool
  }

  /// A line that a container has written: `start`, or at its end `success` or `failure`.
  package struct TaskEvent: Codable, Sendable {
    var time: Double
    var event: String
    var zone: Zone
    var service: String
    var slot: String
    var task: String
  }

  /// The status that a zone's manager gave while it had a quorum.
  package struct Observation: Codable, Sendable {
    var zone: Zone
    var time: Double
    /// The database takes writes, is in sync, and has no operation under way.
    var isReplicated: Bool
    /// All services of the workload's stack run as desired.
    var hasConverged: Bool
    /// The zones in which a task of the workload's service serves.
    var serving: [Zone]
  }

  /// The workload's own database. The limits of outages, reverts and `take-over` concern only this one.
  var database = ExampleStack.database
  var writes: [Write] = []
  var files: [DataChecks.Write] = []
  var reads: [DataChecks.Read] = []
  var log = DataLog()
  /// `ShopWorkload.volumeGroups`.
  var volumeGroups: [String: [String]] = [:]
  var calls: [Call] = []
  var visits: [Visit] = []
  var pages: [Page] = []
  var staleReads: [StaleRead] = []
  var tasks: [TaskEvent] = []
  var jobRecords: [JobRecord] = []
  var initialRegisters: [String: Int] = [:]
  var disturbances: [Disturbance] = []
  var reverts: [Revert] = []
  /// In the order of their times.
  var observations: [Observation] = []
  /// When a manager was asked, and showed that no rollout was going on.
  var rolloutEnds: [Double] = []
  /// When all goals were met after the faults.
  var converged: Double?

  static func register(drained zone: Zone) -> String { "drained \(zone)" }
  /// A register with such a write is not checked.
  static let unknownValue = -1
}
