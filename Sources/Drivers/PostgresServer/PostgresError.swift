public import Cluster
internal import Quantities

/// Why a step on a database server failed: what happened, where, and what to do.
public enum PostgresError: QuotingError, Hashable {
  public enum ToolStatus: Hashable, Sendable, CustomStringConvertible {
    case exited(Int32)
    case killed(signal: Int32)

    public var description: String {
      switch self {
      case .exited(let code): "status \(code)"
      case .killed(let signal): "signal \(signal)"
      }
    }
  }

  /// A program of Postgres is not in the configured directory.
  case toolMissing(path: String)
  case userMissing(String)
  case rootWithoutUser
  /// The server's user cannot enter a directory above the data.
  case directoryClosed(directory: String, user: String)
  /// The action is older than one carried out before.
  case staleEpoch(database: String, epoch: UInt64, seen: UInt64, directory: String)
  /// A later step for the same database has superseded this one.
  case overtaken(database: String)
  case invalid(field: String, reason: FailureText)
  /// The error of the health probe on the primary, or on a copy of it.
  case damagedPrimary(String)
  /// The primary has not shown that the site's database opens.
  case uncheckedPrimary(String)
  case parameterRefused(name: String, reason: String)
  /// The desired parameters do not work on this node.
  case parametersKept(reason: FailureText)
  /// Evidence that the data cannot stream from the primary.
  case cannotFollow(database: String, reason: FailureText)
  /// A check or a conversion has failed for good.
  case upgradeFailed(reason: FailureText)
  case noData(directory: String)
  /// The data directory holds something that was not created for this database.
  case dataInTheWay(directory: String, reason: String)
  case foreignData(directory: String, expected: UInt64, found: UInt64)
  case unreadableData(directory: String, reason: FailureText)
  /// Bytes that a copy still needs, and those that are free; `old` are the directories whose data no server uses.
  case diskTooSmall(directory: String, needed: UInt64, free: UInt64, old: [String])
  /// The server or its directory has another role than the step needs.
  case wrongRole(database: String, reason: String)
  case notRunning(database: String)
  case startFailed(database: String, log: String)
  case stillStarting(database: String, directory: String)
  /// The server had to be ended without a shutdown checkpoint.
  case stoppedHard(database: String, reason: String)
  case toolFailed(tool: String, status: ToolStatus, message: String)
  case connectionFailed(String)
  /// The server has answered, with this SQLSTATE.
  case connectionRefused(code: String, message: String)
  case queryFailed(code: String, message: String)
  case timeout(String)
  /// A removed directory is in use, or reaches other files.
  case notDeleted(directory: String, reason: String)
  case file(operation: String, path: String, code: Int32)

  public var text: FailureText {
    switch self {
    case .toolMissing(let path):
      "\(path) is missing: install Postgres (on Debian: apt install postgresql) or correct the directory of its binaries in the configuration"
    case .userMissing(let user):
      "there is no user “\(user)” on this machine: install Postgres, which creates it, or name another user in the configuration"
    case .rootWithoutUser:
      "Postgres refuses to run as root: name the user of the database servers in the configuration, such as postgres"
    case .directoryClosed(let directory, let user):
      "user “\(user)” cannot enter \(directory), which is above the database's directory: name another data directory for Postgres in the configuration, such as /var/lib/tercet-postgres"
    case .staleEpoch(let database, let epoch, let seen, let directory):
      "database \(database): a step of epoch \(epoch) is refused, because epoch \(seen) has begun on this node. If \(directory) is left from an earlier cluster, move it elsewhere"
    case .notDeleted(let directory, let reason): "\(directory) is not deleted: \(reason)"
    case .overtaken(let database):
      "database \(database): the step was cancelled, because a later one superseded it or the manager is stopping"
    case .invalid(let field, let reason):
      "\(field) \(reason)"
    case .damagedPrimary(let message):
      "the primary's data is damaged, so it does not replace the data here: \(quoting: message). "
        + "To serve from the data here, restart the primary with `tercet db restart`, and follow `tercet status`"
    case .uncheckedPrimary(let message):
      "the primary has not answered the check for damage, so it does not replace the data here: \(quoting: message). "
        + "`tercet db reinit` makes a full copy instead, and tests that"
    case .parameterRefused(let name, let reason):
      "Postgres parameter “\(name)” is refused: \(reason)"
    case .parametersKept(let reason):
      "its last valid parameters stay in force: \(reason). Correct the stack file and deploy it"
    case .cannotFollow(let database, let reason):
      "database \(database): \(reason); it will be rewound or copied anew"
    case .upgradeFailed(let reason):
      reason
    case .noData(let directory):
      "\(directory) holds no database: it must be initialized or cloned first"
    case .dataInTheWay(let directory, let reason):
      "\(directory) is in the way: \(reason). Move it elsewhere to create a new, empty database"
    case .foreignData(let directory, let expected, let found):
      "\(directory) holds another database: its system identifier is \(found), expected is \(expected). Nothing was started; move the directory elsewhere to have it cloned again"
    case .unreadableData(let directory, let reason):
      "\(directory) does not hold usable Postgres data: \(reason). Move it elsewhere to have it cloned again"
    case .diskTooSmall(let directory, let needed, let free, let old):
      "the copy needs \(SizeText(bytes: needed)) more on the disk of \(directory), and \(SizeText(bytes: free)) are free. Make room there, or move old data elsewhere that no server uses: \(old.joined(separator: ", "))"
    case .wrongRole(let database, let reason):
      "database \(database): \(reason)"
    case .notRunning(let database):
      "database \(database): its server does not run"
    case .startFailed(let database, let log):
      "database \(database): its server did not start\(Self.advice(for: log)): \(quoting: log)"
    case .stillStarting(let database, let directory):
      "database \(database): its server is still starting, as after a crash with much to replay; it goes on. See \(directory)"
    case .stoppedHard(let database, let reason):
      "database \(database): its server did not shut down and was ended without a checkpoint (\(reason)); it recovers at its next start"
    case .toolFailed(let tool, let status, let message):
      "\(tool) failed (\(status))\(Self.advice(for: message)): \(quoting: message)"
    case .connectionFailed(let message), .connectionRefused(_, let message):
      "cannot connect to the database server: \(quoting: message)"
    case .queryFailed(let code, let message):
      "the database server refused (SQLSTATE \(code))\(Self.advice(for: message)): \(quoting: message)"
    case .timeout(let what):
      "timeout: \(what)"
    case .file(let operation, let path, let code):
      "cannot \(operation) \(path): \(message(ofCode: code))\(code == 28 ? ": free space on its disk" : "")"
    }
  }

  /// Whether the same step may succeed later with the same data.
  var isTransient: Bool {
    switch self {
    case .connectionFailed, .connectionRefused, .queryFailed, .timeout, .damagedPrimary, .uncheckedPrimary:
      true
    case .file(_, _, let code): code == 28
    case .toolFailed(_, _, let message):
      ["connection to server", "server closed the connection", "No space left on device"].contains {
        message.contains($0)
      }
    default: false
    }
  }

  /// The remedy for a common failure.
  private static func advice(for message: String) -> String {
    if message.contains("No space left on device") { return ", the disk is full: free space on it" }
    if message.contains("Address already in use") {
      return
        ", its port is taken: stop the other program (Debian starts a cluster of its own on 5432) or choose another port"
    }
    if message.contains("has wrong ownership") || message.contains("Permission denied") {
      return ", files have a wrong owner or mode"
    }
    return ""
  }
}
