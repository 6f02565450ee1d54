package import Cluster

/// Everything that makes up a server's `tercet.conf`: equal values give equal files.
package struct ServerSettings: Hashable, Sendable {
  package enum Role: Hashable, Sendable {
    case primary(synchronousStandby: String?)
    /// Without an upstream the standby receives no WAL, not even after a restart: the state before a
    /// promotion.
    case standby(upstream: DatabaseAction.Upstream?)
  }

  var role: Role
  var address: String
  var port: Int
  var directory: DatabaseDirectory
  var usesTLS: Bool
  var parameters: [Setting]
  /// The minimum values for a standby: `ControlData.limits`.
  var primaryLimits: [String: Int] = [:]
  /// Whether the defaults include those of `LockLogging`.
  package var logsLockWaits = false

  package init(
    role: Role, address: String, port: Int, directory: DatabaseDirectory, usesTLS: Bool, parameters: [Setting]
  ) {
    self.role = role
    self.address = address
    self.port = port
    self.directory = directory
    self.usesTLS = usesTLS
    self.parameters = parameters
  }

  /// The file's content.
  package func text() throws -> String {
    for parameter in parameters {
      if let reason = DatabaseParameters.diagnostic(about: parameter) {
        throw PostgresError.parameterRefused(name: parameter.name, reason: reason)
      }
    }
    let raised = raisedLimits
    let settings =
      desired.filter { raised[$0.name] == nil }
      + raised.map { Setting($0.key, "\($0.value)") }.sorted { $0.name < $1.name }
    let header =
      "# Written by tercetd, which overwrites it. Parameters of your own belong into the stack file."
    return ([header] + settings.map { line($0.name, $0.value) }).joined(separator: "\n") + "\n"
  }

  /// The primary's limits that are above the desired ones.
  var raisedLimits: [String: Int] {
    let desired = desired
    return primaryLimits.filter { name, least in
      (desired[name] ?? DatabaseParameters.standbyLimits[name]).flatMap { Int($0) }.map { $0 < least } ?? true
    }
  }

  /// Options for the server's command line, which wins over `ALTER SYSTEM`: no commit is ever acknowledged without them.
  var commandLine: String {
    let commit = parameters["synchronous_commit"]?.lowercased() == "remote_apply" ? "remote_apply" : "on"
    return "-c synchronous_commit=\(commit) -c fsync=on -c full_page_writes=on"
  }

  private var desired: [Setting] {
    // The manager parses the Postgres log, so it must be in English.
    let own = parameters.filter { $0.name != "lc_messages" || DatabaseParameters.isEnglish(locale: $0.value) }
    return defaults.filter { own[$0.0] == nil }.map { Setting($0.0, $0.1) } + own
      + owned.map { Setting($0.0, $0.1) }
  }

  /// The settings that a stack file may override.
  private var defaults: [(String, String)] {
    [
      ("shared_buffers", "128MB"), ("max_connections", "100"),
      // A slot must not fill the disk for a standby that never returns. Past this limit the standby is cloned
      // again.
      ("max_slot_wal_keep_size", "4GB"), ("wal_keep_size", "128MB"),
      ("log_timezone", "UTC"), ("timezone", "UTC"), ("synchronous_commit", "on"),
      ("lc_messages", "C"),
      // A query on the standby delays replay, and a promotion has to catch up.
      ("max_standby_streaming_delay", "1s"), ("max_standby_archive_delay", "1s"),
      ("log_line_prefix", "%m [%p] %q%u@%d "), ("log_checkpoints", "on"),
      // `SilentClients` takes the place of `tcp_user_timeout`.
      ("tcp_keepalives_idle", "5"), ("tcp_keepalives_interval", "1"), ("tcp_keepalives_count", "20"),
      // Without it, a query keeps its locks and its place in their queues until it has a result for its lost client.
      ("client_connection_check_interval", "1s"),
      // For `SyncWatch`.
      ("track_wal_io_timing", "on"),
    ] + (logsLockWaits ? LockLogging.defaults : [])
  }

  /// The settings that the manager depends on.
  private var owned: [(String, String)] {
    [
      ("listen_addresses", address == "127.0.0.1" ? address : "127.0.0.1,\(address)"), ("port", String(port)),
      ("unix_socket_directories", directory.run),
      ("fsync", "on"), ("full_page_writes", "on"), ("wal_level", "replica"), ("wal_log_hints", "on"),
      ("hot_standby", "on"), ("max_wal_senders", "10"), ("max_replication_slots", "10"),
      // The default of 5 s is how long a promotion may sleep when its primary is gone.
      ("wal_retrieve_retry_interval", "50ms"),
      ("wal_sender_timeout", "2s"), ("wal_receiver_timeout", "2s"), ("wal_receiver_status_interval", "1s"),
      ("password_encryption", "scram-sha-256"),
      ("log_destination", "stderr"), ("logging_collector", "on"), ("log_directory", directory.log),
      ("log_filename", "postgres-%Y-%m-%dT%H%M%S.log"), ("log_rotation_age", "1d"),
      ("log_rotation_size", "16MB"), ("log_file_mode", "0640"),
    ] + tlsSettings + roleSettings
  }

  private var tlsSettings: [(String, String)] {
    guard usesTLS else { return [("ssl", "off")] }
    return [
      ("ssl", "on"), ("ssl_ca_file", directory.tls + "/authority.pem"),
      ("ssl_cert_file", directory.tls + "/certificate.pem"), ("ssl_key_file", directory.tls + "/key.pem"),
    ]
  }

  private var roleSettings: [(String, String)] {
    switch role {
    case .primary(let standby):
      [
        ("synchronous_standby_names", standby.map(synchronousNames(for:)) ?? ""), ("primary_conninfo", ""),
        ("primary_slot_name", ""),
      ]
    case .standby(let upstream):
      // A promoted standby that still had the primary's names would wait for a server that is gone.
      [
        ("synchronous_standby_names", ""), ("primary_conninfo", upstream.map(connectionText(to:)) ?? ""),
        ("primary_slot_name", upstream.map { slotName(for: $0.standbyName) } ?? ""),
        // After a promotion, `pg_rewind` would copy its spare segments: up to `max_wal_size`, however long ago they
        // were needed.
        ("wal_recycle", "off"),
      ]
    }
  }

  /// How this server connects to another one as a standby. Both notice within two seconds that the other is gone.
  private func connectionText(to upstream: DatabaseAction.Upstream) -> String {
    Self.connectionText(
      connection(
        to: upstream, as: upstream.standbyName,
        [
          ("connect_timeout", "2"), ("keepalives_idle", "2"), ("keepalives_interval", "1"),
          ("keepalives_count", "2"), ("tcp_user_timeout", "2000"),
        ]))
  }

  /// The connection for copying data from another server. A copy may take hours and must survive a minute of
  /// silence. Commits never wait for its application name.
  func copyConnection(to upstream: DatabaseAction.Upstream) -> [ConnectionParameter] {
    connection(
      to: upstream, as: Database.copyName,
      [
        ("connect_timeout", "10"), ("keepalives_idle", "10"), ("keepalives_interval", "10"),
        ("tcp_user_timeout", "60000"),
        (
          "options",
          SessionOptions.text(
            SessionOptions.unprivileged + ["wal_sender_timeout=60s", "tcp_user_timeout=60s"])
        ),
      ])
  }

  /// The connection for the manager's queries to another node's server.
  func probeConnection(to upstream: DatabaseAction.Upstream) -> [ConnectionParameter] {
    connection(to: upstream, as: "tercetd", [("options", SessionOptions.text(SessionOptions.unprivileged))])
  }

  typealias ConnectionParameter = (keyword: String, value: String)

  private func connection(
    to upstream: DatabaseAction.Upstream, as name: String, _ limits: [ConnectionParameter]
  ) -> [ConnectionParameter] {
    let parameters =
      [
        ("host", upstream.address), ("port", String(upstream.port)), ("user", replicationRole),
        ("application_name", name),
      ] + limits
    guard usesTLS else { return parameters }
    return parameters + [
      ("sslmode", "verify-ca"), ("sslrootcert", directory.tls + "/authority.pem"),
      ("sslcert", directory.tls + "/certificate.pem"), ("sslkey", directory.tls + "/key.pem"),
    ]
  }

  static func connectionText(_ parameters: [ConnectionParameter]) -> String {
    parameters.map { "\($0)=\(connectionQuoted($1))" }.joined(separator: " ")
  }

  private static func connectionQuoted(_ value: String) -> String {
    "'" + value.map { $0 == "'" || $0 == "\\" ? "\\\($0)" : String($0) }.joined() + "'"
  }

  func line(_ name: String, _ value: String) -> String {
    let escaped = value.map { $0 == "'" ? "''" : $0 == "\\" ? "\\\\" : String($0) }.joined()
    return "\(name) = '\(escaped)'"
  }
}

/// The role under which standbys connect.
let replicationRole = "tercet_replication"

/// A standby name as a value of `synchronous_standby_names`.
func synchronousNames(for standby: String) -> String { "\"\(standby)\"" }

/// The names of the manager's slots, as a regular expression of Postgres: `tercet_former`, and those of standbys.
let ownSlotPattern = "^tercet_(former|.+_[0-9]+)$"

/// The same as `ownSlotPattern`.
func isOwnSlot(_ name: String) -> Bool { name.wholeMatch(of: #/tercet_(former|.+_[0-9]+)/#) != nil }

/// The replication slot of a standby: slot names have lower-case letters, digits and `_` only.
package func slotName(for standby: String) -> String {
  String(
    standby.lowercased().unicodeScalars.map { scalar in
      scalar.isASCII && (scalar.properties.isAlphabetic || ("0"..."9").contains(scalar))
        ? Character(scalar) : "_"
    })
}
