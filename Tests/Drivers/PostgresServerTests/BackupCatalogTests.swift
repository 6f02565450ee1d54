import PostgresServer
import Testing

@Suite("The output of `pgbackrest info`")
struct BackupCatalogTests {
  private func info(error: String) -> String {
    """
    [{"archive":[],"backup":[],"cipher":"aes-256-cbc","db":[],"name":"s","repo":[{"key":1,"status":{"code":99,\
    "message":"\(error)"}}],"status":{"code":99,"message":"other"}}]
    """
  }

  /// pgBackRest 2.45 quotes the wrongly deciphered file, and escapes only some of its control characters.
  @Test(
    "a wrong passphrase is recognised whatever the wrongly deciphered file holds",
    arguments: [
      "FormatError: key/value found outside of section at line 1: \u{FFFD}T\u{16};]\\f\u{01}\u{7F}\\\"\u{301}",
      "FormatError: ini section should end with ] at line 1: [\u{03}\u{FFFD}", "CryptoError: unable to flush",
      "FormatError: key is zero-length at line 1: =\u{1B}",
    ])
  func wrongPassphrase(cause: String) throws {
    let json = info(error: "[FormatError] unable to load info file '/r/backup/s/backup.info':\\n\(cause)")
    #expect(try BackupCatalog(json: json).stanzas.map(\.isUndecipherable) == [true])
  }

  @Test("fields that are not needed may be null, missing or unknown")
  func sparse() throws {
    let json = """
      [{"name":"s","archive":null,"db":null,"new":1,"backup":[{"label":"l","type":"full","database":{"id":1},\
      "timestamp":{"start":1,"stop":2},"archive":null,"info":{"repository":{}}}]},{"name":"t","status":{"code":99}}]
      """
    let catalog = try BackupCatalog(json: json)
    #expect(
      catalog.backups.map(\.label) == ["l"] && catalog.stanzas.map { $0.error != nil } == [false, true])
  }

  @Test("another error is not blamed on the passphrase")
  func otherError() throws {
    let json = info(
      error: "[FileOpenError] unable to load info file '/r/backup.info':\\n[13] Permission denied")
    let stanza = try #require(try BackupCatalog(json: json).stanzas.first)
    #expect(stanza.error != nil && !stanza.isUndecipherable)
  }
}
