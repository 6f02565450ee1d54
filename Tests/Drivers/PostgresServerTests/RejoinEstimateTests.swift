import PostgresServer
import Testing

struct RejoinEstimateTests {
  private func favoursCopy(wal: UInt64, data: UInt64, free: UInt64 = 100_000, databases: Int = 1) -> Bool {
    RejoinEstimate(walBytes: wal << 20, dataBytes: data << 20).favoursCopy(
      freeBytes: free << 20, sharedBy: databases)
  }

  @Test("a copy is chosen if the data is at most twice as large as the WAL")
  func sizes() {
    #expect(favoursCopy(wal: 400, data: 800))
    #expect(!favoursCopy(wal: 400, data: 801))
  }

  @Test("little WAL is rewound, however small the database is")
  func littleWAL() {
    #expect(favoursCopy(wal: 256, data: 20))
    #expect(!favoursCopy(wal: 255, data: 20))
  }

  @Test("a disk without ample room gets no second copy of the data")
  func room() {
    #expect(favoursCopy(wal: 400, data: 500, free: 3_600))
    #expect(!favoursCopy(wal: 400, data: 500, free: 3_599))
  }

  @Test("the copies of all databases together leave three quarters of the free space")
  func sharedRoom() {
    #expect(favoursCopy(wal: 400, data: 500, free: 72_000, databases: 20))
    #expect(!favoursCopy(wal: 400, data: 500, free: 71_999, databases: 20))
  }
}
