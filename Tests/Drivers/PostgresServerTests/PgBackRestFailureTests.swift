import Cluster
import PostgresServer
import Testing

@Suite("pgBackRest's errors")
struct PgBackRestFailureTests {
  @Test(
    "the first error gives the cause, and stays out of the summary",
    arguments: [
      ("unable to write '/r/backup.manifest': [28] No space left on device", .diskFull),
      ("WAL file '01' already exists in the repo1 archive with a different checksum", .conflictingSegment),
      ("unable to open missing file '/r/base/1.zst' for read", .unreadableFile),
      ("CryptoError: cipher header invalid", .wrongPassphrase), ("terminated on signal [SIGTERM]", .signal),
      ("unable to connect to 's3:443'", .other),
    ] as [(String, PgBackRestFailure.Cause)])
  func cause(line: String, cause: PgBackRestFailure.Cause) {
    let failure = PgBackRestFailure(log: "P00 DETAIL: checksum 12\nP00  ERROR: [064]: \(line)")
    #expect(failure.cause == cause)
    #expect(!failure.text.summary.contains(line))
  }
}
