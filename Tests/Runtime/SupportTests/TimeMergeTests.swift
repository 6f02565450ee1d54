import Support
import Testing

@Suite("Merging streams by time")
struct TimeMergeTests {
  private static func stream(_ batches: [[Int64]]) -> TimeMerge<Int64>.Batches {
    AsyncThrowingStream { continuation in
      for batch in batches { continuation.yield(batch) }
      continuation.finish()
    }
  }

  @Test("elements come in order, and a later stream is opened only when its time has come")
  func order() async throws {
    var merged: [Int64] = []
    var deliveredBeforeOpening: Int?
    var merge = TimeMerge<Int64> { $0 }
    merge.add(from: 20) {
      deliveredBeforeOpening = merged.count
      return Self.stream([[20, 22], [40]])
    }
    merge.add { Self.stream([[1, 4], [], [5, 21, 30]]) }
    merge.add { Self.stream([]) }
    merge.add { Self.stream([[2], [3, 6]]) }
    try await merge.run { merged += $0 }
    #expect(merged == [1, 2, 3, 4, 5, 6, 20, 21, 22, 30, 40])
    #expect(deliveredBeforeOpening == 6)
  }

  @Test("output begins before the streams have ended, and a stream's error ends the merge")
  func streams() async {
    struct Broken: Error {}
    let (endless, continuation) = TimeMerge<Int64>.Batches.makeStream()
    continuation.yield([1, 2])
    var merged: [Int64] = []
    var merge = TimeMerge<Int64> { $0 }
    merge.add { endless }
    merge.add { Self.stream([[3]]) }
    var failure: (any Error)?
    do {
      try await merge.run { batch in
        merged += batch
        continuation.finish(throwing: Broken())
      }
    } catch {
      failure = error
    }
    #expect(merged == [1, 2] && failure is Broken)
  }
}
