import Cluster
import Foundation
import ProgramRunner

/// Reads Varnish's counters with `varnishstat`; the command line does not provide them.
///
/// The actor guards the last result, which is cached because starting a program costs milliseconds.
actor StatisticsReader {
  private let directory: String?
  private var last: CacheCounts?
  private var readAt: ContinuousClock.Instant?

  private static let interval = Duration.seconds(30)

  init(directory: String?) { self.directory = directory }

  /// Nil when the tool is missing, or finds no such instance.
  func counts() async -> CacheCounts? {
    if let readAt, ContinuousClock.now - readAt < Self.interval { return last }
    readAt = .now
    last = try? await read()
    return last
  }

  private struct Answer: Decodable {
    struct Counter: Decodable { var value: UInt64 }
    var counters: [String: Counter]
  }

  private static let fields = ["MAIN.n_object", "MAIN.cache_hit", "MAIN.cache_miss"]

  private func read() async throws -> CacheCounts? {
    // Resolve the path first. Otherwise each directory of the search path would cost a fork.
    guard let program = Program.find("varnishstat") else { return nil }
    let instance = directory.map { ["-n", $0] } ?? []
    let command = [program, "-1", "-j", "-t", "1"] + instance + Self.fields.flatMap { ["-f", $0] }
    let ending = try await Program(command).run(outputLimit: 1 << 20)
    guard ending.code == 0 else { return nil }
    let counters = try JSONDecoder().decode(Answer.self, from: Data(ending.output)).counters
    let values = Self.fields.compactMap { counters[$0]?.value }
    guard values.count == Self.fields.count else { return nil }
    return CacheCounts(objects: values[0], hits: values[1], misses: values[2])
  }
}
