import Foundation
import Mutation
import TestTraits
import Testing

@Suite("The caps of mutation tests", .slow, .timed(.blocking))
struct MutationCapTests {
  private func expectFailure(_ words: String, seconds: Int, of parser: () -> Bool) async throws {
    try await withKnownIssue {
      try await Mutation.isolated {
        try await Mutation.forEachInput(seeds: 1, processorSeconds: seconds) { _ in
          [0x61, 0xff]
        } check: { _ in
          parser()
        }
      }
    } matching: { issue in
      ["TERCET_MUTATION_SEED=", #"input (2 bytes): a\xff"#, words].allSatisfy { "\(issue)".contains($0) }
    }
  }

  @Test("a parser that takes a gibibyte fails, with its seed and input")
  func memory() async throws {
    try await expectFailure("failed to allocate", seconds: 10) {
      [UInt8](repeating: 1, count: 1 << 30).isEmpty
    }
  }

  @Test("a parser that does not end fails")
  func time() async throws {
    try await expectFailure("takes too long", seconds: 1) {
      while Date.now < .distantFuture {}
      return true
    }
  }
}
