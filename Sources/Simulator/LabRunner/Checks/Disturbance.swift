/// A fault, or a request that may interrupt service.
struct Disturbance: Codable, Sendable {
  /// The effect of an operator's request.
  enum Disruption: String, Codable {
    case none
    /// A switchover or restart: it interrupts direct clients of the database, but no HTTP request.
    case database
    /// The service may have no task for a while.
    case web
    /// The database cannot fail over until it is replicated again.
    case failover
    /// The database does not fail over from `pause` to `resume`.
    case pause, resume
  }

  /// The kinds of fault that the manual gives different times for.
  enum Cause: String, Codable {
    case power, frozen, link, manager, internet
    case postgresCrashed, postgresHung
    /// A container, Docker, HAProxy or Varnish.
    case server
  }

  /// A fault of a link belongs to either of its ends. Empty for a request.
  var zones: Set<Zone>
  var began: Double
  /// Nil while it lasts.
  var ended: Double?
  /// Whether it can fail requests that need no database.
  var affectsWeb: Bool
  /// By design, the database does not fail over meanwhile.
  var preventsFailover = false
  /// Nil for a request.
  var cause: Cause?

  func lasts(at time: Double) -> Bool { began <= time && time <= ended ?? .infinity }
}
