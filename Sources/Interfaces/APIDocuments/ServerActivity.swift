public import Cluster

/// `GET /v1/databases/NAME/activity`: the sessions of the answering node's server.
public struct ServerActivity: Hashable, Codable, Sendable {
  public struct Session: Hashable, Codable, Sendable {
    public enum Kind: OpenEnum {
      case client, tercet, background
      /// A node's mount of a shared volume, which `application` names.
      case mount
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .client: "client", .tercet: "tercet", .background: "background", .mount: "mount",
      ]
    }

    /// The session's ID, such as `4711-0c93fa`. A later session with the same pid has another ID.
    public var id: String
    public var pid: Int
    public var kind: Kind
    /// Postgres' `backend_type`.
    public var type: String
    public var user: String?
    public var superuser = false
    /// The SQL database.
    public var database: String?
    public var application: String?
    /// The client's address as the server sees it.
    public var address: String?
    public var state: String?
    /// The wait event, such as `Lock:relation`.
    public var waitEvent: String?
    /// The age of the session's open transaction.
    public var transactionMilliseconds: Int64?
    /// The time since the session's state has changed; for an active session, the age of its query.
    public var stateMilliseconds: Int64?
    /// The length of the wait; missing unless the session waits for a lock.
    public var lockWaitMilliseconds: Int64?
    /// The IDs of the sessions that hold that lock or wait ahead of it; `prepared` for a prepared transaction.
    public var blockedBy: [String] = []
    /// The start of the session's running or last query. Missing if the caller may not read it.
    public var query: String?

    package init(id: String, pid: Int, kind: Kind, type: String) {
      self.id = id
      self.pid = pid
      self.kind = kind
      self.type = type
    }
  }

  /// The sessions, the oldest first.
  public var sessions: [Session]

  package init(sessions: [Session]) { self.sessions = sessions }
}

/// The answer to `POST /v1/databases/NAME/sessions/ID/end` and `…/cancel`.
public struct SessionInterruption: Hashable, Codable, Sendable {
  public var session: String
  /// False if the session has got the signal to end, and still runs.
  public var done: Bool

  package init(session: String, done: Bool) {
    self.session = session
    self.done = done
  }
}
