/// The tables, and the migrations from older versions.
///
/// The version is in SQLite's `user_version`, which is readable with any schema; `application_id` tells a
/// Tercet log from any other SQLite file.
enum Schema {
  /// "Trct".
  static let applicationID = 0x5472_6374

  /// The version of a log that is not encrypted. Version 0 is an empty file.
  static var version: Int { migrations.count }

  /// The version of an encrypted log. An existing log gets it only by `LogStore.encrypt`, so that a manager can be
  /// downgraded until then.
  static let encryptedVersion = 3

  static func addEncryption(_ database: Database) throws(SQLiteFailure) {
    try database.execute(
      """
      CREATE TABLE encryption (
        one INTEGER PRIMARY KEY CHECK (one = 1),
        data_key BLOB NOT NULL,
        checksum INTEGER NOT NULL,
        scrubbed INTEGER NOT NULL
      ) STRICT;
      PRAGMA user_version = \(encryptedVersion);
      """)
  }

  /// The statements at index `n` turn version `n` into version `n + 1`. They are never changed once released.
  private static let migrations = [version1, version2]

  /// Brings the tables from a version to this program's. To be called inside a transaction.
  static func migrate(_ database: Database, from version: Int) throws(SQLiteFailure) {
    for statements in migrations[version...] { try database.execute(statements) }
    try database.execute("PRAGMA user_version = \(Schema.version)")
  }

  /// Every row carries a checksum of its other columns, an entry's also of the entry before it.
  /// `state.number` rises with each transaction; `base` is the last compacted entry, `last` the last stored one.
  /// The upper half of `state.base_checksum` binds the row to others (`StateRecord.binding`); 0: not bound.
  private static let version1 = """
    CREATE TABLE identity (
      one INTEGER PRIMARY KEY CHECK (one = 1),
      cluster TEXT NOT NULL,
      node INTEGER NOT NULL,
      incarnation BLOB NOT NULL,
      created_seconds INTEGER NOT NULL,
      checksum INTEGER NOT NULL
    ) STRICT;
    CREATE TABLE state (
      one INTEGER PRIMARY KEY CHECK (one = 1),
      number INTEGER NOT NULL,
      term INTEGER NOT NULL,
      vote INTEGER,
      commit_index INTEGER NOT NULL,
      base_index INTEGER NOT NULL,
      base_checksum INTEGER NOT NULL,
      last_index INTEGER NOT NULL,
      last_checksum INTEGER NOT NULL,
      checksum INTEGER NOT NULL
    ) STRICT;
    CREATE TABLE snapshot (
      one INTEGER PRIMARY KEY CHECK (one = 1),
      log_index INTEGER NOT NULL,
      term INTEGER NOT NULL,
      membership BLOB NOT NULL,
      state BLOB NOT NULL,
      checksum INTEGER NOT NULL
    ) STRICT;
    CREATE TABLE entries (
      log_index INTEGER PRIMARY KEY,
      term INTEGER NOT NULL,
      payload BLOB NOT NULL,
      checksum INTEGER NOT NULL
    ) STRICT;
    """

  /// Which disks belong to the cluster, as `Admission` encodes it. Without a row, this disk has not been
  /// admitted.
  private static let version2 = """
    CREATE TABLE admission (
      one INTEGER PRIMARY KEY CHECK (one = 1),
      disks BLOB NOT NULL,
      checksum INTEGER NOT NULL
    ) STRICT;
    """
}
