public import APIDocuments
public import Cluster
import Manager
import NIOHTTP1
internal import Quantities
import ServerSupport
import Timing

/// The health of this node's own database server, for load balancers, in the manner of Patroni's REST
/// interface.
///
/// A role is confirmed only when two sources agree: the committed state assigns it to this node, and the
/// node's own server reports it. (Patroni answers for a primary as soon as it holds the lock, before the
/// promotion has ended.)
struct DatabaseHealth {
  let reader: ViewReader

  /// The kinds of health check; each has one or more paths.
  enum Check: Equatable, Sendable {
    case primary, replica, readOnly, synchronous, asynchronous, health, liveness, readiness

    init?(path: String) {
      switch path {
      case "/", "/primary", "/master", "/read-write", "/leader": self = .primary
      case "/replica": self = .replica
      case "/read-only": self = .readOnly
      case "/sync", "/synchronous": self = .synchronous
      case "/async", "/asynchronous": self = .asynchronous
      case "/health": self = .health
      case "/liveness": self = .liveness
      case "/readiness": self = .readiness
      default: return nil
      }
    }
  }

  /// - Parameters:
  ///   - name: the database; may be nil if there is only one.
  ///   - maximumLag: the most bytes that a standby may lag, optionally with `kB`, `MB` or `GB`.
  func answer(_ check: Check, database name: String?, maximumLag: String?) -> EndpointResponse {
    let limit: UInt64?
    if let maximumLag {
      guard let bytes = PostgresSize.bytes(maximumLag) else {
        return .text(.badRequest, "lag must be a number of bytes, such as 1048576 or 1MB")
      }
      limit = bytes
    } else {
      limit = nil
    }
    switch database(named: name) {
    case .failure(let response): return response
    case .success(let database):
      let report = report(on: database)
      let isConfirmed = confirms(check, report, database, maximumLag: limit)
      return .json(isConfirmed ? .ok : .serviceUnavailable, report)
    }
  }

  private enum Choice {
    case success(Database)
    case failure(EndpointResponse)
  }

  private func database(named name: String?) -> Choice {
    let databases = reader.state.databases
    if let name {
      return databases[name].map(Choice.success)
        ?? .failure(.text(.notFound, "there is no database \(name)"))
    }
    switch databases.count {
    case 1: return .success(databases.values[0])
    case 0: return .failure(.text(.serviceUnavailable, "there is no database"))
    default:
      return .failure(
        .text(
          .badRequest,
          "there are several databases; set ?database= to one of \(databases.keys.joined(separator: ", "))"))
    }
  }

  private func report(on database: Database) -> DatabaseHealthReport {
    let node = reader.view.node
    let name = database.specification.name
    let parts = database.mode.parts
    let own = reader.observation(of: name, on: node)
    var report = DatabaseHealthReport(
      node: node, database: name, role: .unassigned, state: .unknown, mode: parts.name, epoch: database.epoch,
      timeline: own?.timeline, writable: false)
    report.health = own?.health.name
    report.fenced = own?.isFenced
    switch own?.server {
    case .stopped: report.state = .stopped
    case .busy where own?.isTooOverloadedToTell == true:
      report.state = .running
      if own?.runsAsPrimary == true {
        if reader.servingPrimary(of: database) == node { report.role = .primary }
      } else if parts.secondary == node {
        report.role = .replica
      }
    case .busy: report.state = .starting
    case .primary(let primary):
      report.state = .running
      report.position = primary.position.description
      report.synchronousStandby =
        primary.synchronousStandby?.isEmpty == true ? nil : primary.synchronousStandby
      if reader.servingPrimary(of: database) == node { report.role = .primary }
    case .standby(let follower):
      report.state = .running
      report.position = follower.replayed.description
      report.streaming = follower.isStreaming
      report.lag = primaryEnd(of: database).map { follower.replayed.lag(behind: $0) }
      if parts.secondary == node { report.role = .replica }
    case nil: break
    }
    if let own, report.role == .primary {
      report.writable =
        own.takesWrites && own.primary?.awaitsStandby != true && !reader.mayHaveBeenReplaced(database)
    }
    return report
  }

  private func primaryEnd(of database: Database) -> LSN? {
    database.primary.flatMap {
      reader.observation(of: database.specification.name, on: $0)?.primary?.position
    }
  }

  private func confirms(
    _ check: Check, _ report: DatabaseHealthReport, _ database: Database, maximumLag: UInt64?
  ) -> Bool {
    let unusable: [DatabaseObservation.Health] = [.hung, .damaged]
    let isUp = report.state == .running && !unusable.contains { $0.name == report.health }
    let isReplica =
      isUp && report.role == .replica && reader.view.isCurrent && isWithin(maximumLag, report.lag)
    let own = reader.observation(of: report.database, on: report.node)
    let isSynchronous =
      database.mode.parts.name == .sync
      && own.flatMap { reader.promotionObstacle(of: database, $0, on: report.node) } == nil
    return switch check {
    case .primary: report.writable
    case .replica: isReplica
    case .readOnly: report.writable || isReplica
    case .synchronous: isReplica && isSynchronous && report.streaming == true
    case .asynchronous: isReplica && !isSynchronous
    case .health: isUp
    case .readiness: report.writable || isReplica && report.streaming == true
    case .liveness: true
    }
  }

  /// An unknown lag fails any limit that the client has set.
  private func isWithin(_ limit: UInt64?, _ lag: UInt64?) -> Bool {
    guard let limit else { return true }
    return lag.map { $0 <= limit } ?? false
  }
}

/// The body of `/primary`, `/replica` and the like. Property names are the JSON keys.
public struct DatabaseHealthReport: Hashable, Codable, Sendable {
  public enum Role: OpenEnum {
    case primary, replica, unassigned
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .primary: "primary", .replica: "replica", .unassigned: "none",
    ]
  }

  public enum ServerState: OpenEnum {
    case running, starting, stopped, unknown
    case unrecognized(String)

    public static let names: KeyValuePairs<Self, String> = [
      .running: "running", .starting: "starting", .stopped: "stopped", .unknown: "unknown",
    ]
  }

  /// The node that answers, and whose server is described.
  public var node: String
  public var database: String
  /// The role: `primary` or `replica` when log and server agree on it, otherwise `none`.
  public var role: Role
  public var state: ServerState
  /// The mode, as in `DatabaseStatus.mode`.
  public var mode: DatabaseStatus.Mode
  public var epoch: UInt64
  /// The timeline; missing without data.
  public var timeline: UInt64?
  /// Whether this server takes writes.
  public var writable: Bool
  /// The WAL position that the server has written or replayed.
  public var position: String?
  /// A replica's lag in bytes behind the primary's last reported position; missing if unknown.
  public var lag: UInt64?
  /// Whether a replica is connected to its primary.
  public var streaming: Bool?
  /// The standby that a primary's commits wait for.
  public var synchronousStandby: String?
  /// The server's health, as in `DatabaseStatus.Server`; missing while the state is `unknown`.
  public var health: DatabaseStatus.Server.Health?
  public var fenced: Bool?
}
