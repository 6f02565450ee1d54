import Support

extension PostgresServer {
  /// Where Postgres is on this node and how its servers are reached.
  public struct Configuration: Sendable {
    /// The programs of the oldest supported version that Debian's packages have installed.
    public static var defaultBinaries: String {
      DebianPostgres.binaries(of: DebianPostgres.defaultVersion() ?? DebianPostgres.oldestSupportedVersion)
    }

    /// The directory of `postgres`, `initdb`, `pg_ctl` and the like, such as `/usr/lib/postgresql/15/bin`.
    public var binaries: String
    /// Directories of other major versions' programs; they may have wildcards.
    public var otherBinaries: [String] = []
    /// An absolute path. It has a directory for each database with `data`, `run` (the socket), `log`, `tls`,
    /// `epoch`, and at most one `kept-EPOCH-TIME` with a former primary's data or WAL.
    public var dataDirectory: String
    /// The system user that runs the servers; needed when this process is root, which Postgres refuses.
    public var user: String?
    /// The node's address on which servers listen, beside 127.0.0.1.
    public var address: String
    /// The node's name in the cluster.
    public var node: String
    /// Nil: no TLS, and standbys connect from this machine only, with no check at all. For tests.
    public var tls: TLS?
    /// How long a responsive server may take to shut down before it is terminated without a checkpoint.
    public var stopTimeout: Duration
    /// How long a start may take before the step gives up waiting; the server goes on starting.
    public var startTimeout: Duration
    /// How long a primary may take to answer its standby's node before it counts as unreachable.
    public var upstreamPatience = Duration.milliseconds(300)
    /// A program that calls `PrimaryGuard.run` when it is started with `PrimaryGuard.command`; nil for no guard.
    public var guardProgram: String?

    public init(
      binaries: String = Self.defaultBinaries, dataDirectory: String, user: String? = nil,
      address: String, node: String, tls: TLS? = nil, stopTimeout: Duration = .seconds(60),
      startTimeout: Duration = .seconds(30)
    ) {
      self.binaries = binaries
      self.dataDirectory = dataDirectory
      self.user = user
      self.address = address
      self.node = node
      self.tls = tls
      self.stopTimeout = stopTimeout
      self.startTimeout = startTimeout
    }
  }

  /// PEM files, copied for each server with the owner and mode that Postgres demands. Members know each other's
  /// servers by the certificate's common name: `tercet-postgres-NODE`, or `tercet-manager-NODE` if it is shared.
  public struct TLS: Sendable {
    /// The cluster's certificate authority.
    public var authority: String
    public var certificate: String
    public var key: String
    /// The files are the manager's own, because the node has no certificate for Postgres yet.
    public var isShared = false

    public init(authority: String, certificate: String, key: String) {
      self.authority = authority
      self.certificate = certificate
      self.key = key
    }
  }
}
