/// The encryption of a log of format 3: entries' payloads and the snapshot's state are stored as ciphertext, and
/// checksums cover the ciphertext. Terms, votes and indices stay readable.
struct Encryption {
  let cipher: any StoreCipher
  /// False until the plaintext from before the conversion has been removed from the file's free pages.
  var isScrubbed: Bool

  /// Turns the tables into format 3. To be called inside a transaction that also encrypts all rows.
  static func create(in database: Database, key: any StoreKey, isScrubbed: Bool) throws(SQLiteFailure)
    -> Encryption
  {
    let (wrapped, cipher) = key.makeDataKey()
    try Schema.addEncryption(database)
    let insert = try database.prepare("INSERT INTO encryption VALUES (1, ?1, ?2, ?3)")
    try insert.bind(1, wrapped)
    insert.bind(2, checksum(of: wrapped))
    insert.bind(3, UInt64(isScrubbed ? 1 : 0))
    try insert.run()
    return Encryption(cipher: cipher, isScrubbed: isScrubbed)
  }

  /// Nil for a log that is not encrypted.
  static func read(from database: Database, path: String, key: (any StoreKey)?) throws -> Encryption? {
    guard try database.number("PRAGMA user_version") == Schema.encryptedVersion else { return nil }
    let row = try database.prepare("SELECT data_key, checksum, scrubbed FROM encryption WHERE one = 1")
    guard try row.step(), row.number(1) == checksum(of: row.bytes(0)) else {
      throw LogStoreError.damaged(
        file: path, .record(table: "encryption", reason: "its row is missing or does not match its checksum"))
    }
    guard let cipher = key?.unwrap(row.bytes(0)) else { throw LogStoreError.wrongKey(file: path) }
    return Encryption(cipher: cipher, isScrubbed: row.number(2) == 1)
  }

  /// Rebuilds the file from its live rows and empties the write-ahead log. After a crash it is simply done again.
  mutating func scrub(_ database: Database) throws(SQLiteFailure) {
    try database.execute("PRAGMA temp_store = MEMORY; VACUUM")
    try database.checkpoint(truncating: true)
    try database.execute("UPDATE encryption SET scrubbed = 1")
    isScrubbed = true
  }

  private static func checksum(of wrapped: [UInt8]) -> UInt32 {
    var checksum = Checksum()
    checksum.add(wrapped)
    return checksum.value
  }
}
