import Foundation
import NIOConcurrencyHelpers

/// Finds out whether a commit has happened when its answer is lost.
///
/// Each transaction inserts a unique token just before it commits. After a loss the relay inserts the same token, marked
/// as aborted. The primary key lets only one of the two in: the relay's insertion waits for a transaction that is still
/// committing, and a commit that arrives later fails. Transaction IDs cannot do this, because a new primary reuses
/// those that it has never seen.
final class CommitTokens: Sendable {
  struct Commit {
    fileprivate let token = UUID()
    /// Tokens of earlier commits, which this commit deletes.
    fileprivate let spent: [UUID]

    /// Replaces the client's `COMMIT`.
    var statement: String {
      let list = spent.map { "'\($0)'" }.joined(separator: ",")
      let deletion = spent.isEmpty ? "" : "DELETE FROM tercet_commit WHERE token IN (\(list)); "
      return deletion + "INSERT INTO tercet_commit VALUES ('\(token)', true); COMMIT"
    }

    /// Returns `t` if the transaction has committed, and `f` if it never will. It is safe to repeat. It writes in both
    /// cases, so the server answers only when the standby has the outcome too.
    var resolution: String {
      """
      INSERT INTO tercet_commit VALUES ('\(token)', false)
      ON CONFLICT (token) DO UPDATE SET created = now() RETURNING committed
      """
    }
  }

  /// Deletes the last tokens of mounts that have ended, and the marks of aborted commits. No write waits that long.
  static let sweep = "DELETE FROM tercet_commit WHERE created < now() - interval '7 days'"

  /// Two sessions that create a table at once fail even with `IF NOT EXISTS`, hence the lock.
  static let setup = """
    SELECT pg_advisory_xact_lock(hashtext('tercet_commit'));
    CREATE TABLE IF NOT EXISTS tercet_commit
      (token uuid PRIMARY KEY, committed boolean NOT NULL, created timestamptz NOT NULL DEFAULT now());
    \(sweep)
    """

  private let spent = NIOLockedValueBox<[UUID]>([])

  func begin() -> Commit {
    spent.withLockedValue { tokens in
      defer { tokens = [] }
      return Commit(spent: tokens)
    }
  }

  func end(_ commit: Commit, hasCommitted: Bool) {
    spent.withLockedValue { $0 += hasCommitted ? [commit.token] : commit.spent }
  }
}
