import Foundation
import Testing

/// Mutation tests. Each runs in a process of its own under `ResourceCaps`, so that a crash, a hang or exhausted memory
/// is an ordinary failure, which names the seed and the input.
///
/// | Variable | Effect |
/// |---|---|
/// | none | Each test runs its fixed seeds. |
/// | `TERCET_MUTATION_SECONDS` | Each test runs for this long, from `TERCET_FIRST_SEED` or a seed from the clock. |
/// | `TERCET_MUTATION_SEED` | Only this seed runs. |
package enum Mutation {
  /// Names the file in which the child process keeps its current seed and input.
  private static let recordVariable = "TERCET_MUTATION_RECORD"
  private static let finished = "finished"
  private static var environment: [String: String] { ProcessInfo.processInfo.environment }

  /// `isolated` around `forEachInput`.
  package static func run(
    seeds: UInt64, input: (inout Mutator) -> [UInt8], check: ([UInt8]) async throws -> Bool
  ) async throws {
    try await isolated { try await forEachInput(seeds: seeds, input: input, check: check) }
  }

  /// Starts the current test again in a child process, and runs the body there. The test must have no arguments.
  package static func isolated(_ body: () async throws -> Void) async throws {
    guard environment[recordVariable] == nil else { return try await body() }
    let test = try #require(Test.current).id
    let name = "\(test.moduleName).\(test.nameComponents.joined(separator: "/"))"
    let directory = FileManager.default.temporaryDirectory.appending(path: "tercet-mutation-\(UUID())")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: false)
    defer { try? FileManager.default.removeItem(at: directory) }
    let record = directory.appending(path: "record")
    let log = directory.appending(path: "log")
    for file in [record, log] { try Data().write(to: file) }

    let child = Process()
    child.executableURL = URL(filePath: "/proc/self/exe").resolvingSymlinksInPath()
    child.arguments = [
      "--testing-library", "swift-testing", "--filter", "^" + NSRegularExpression.escapedPattern(for: name),
    ]
    child.environment = environment.merging([recordVariable: record.path]) { $1 }
    let output = try FileHandle(forWritingTo: log)
    child.standardOutput = output
    child.standardError = output
    try child.run()
    while child.isRunning { try await Task.sleep(for: .milliseconds(50)) }

    let last = Array(try Data(contentsOf: record))
    guard child.terminationStatus != 0 || last.text != finished else { return }
    let seed = last.prefix { $0 != UInt8(ascii: "\n") }
    let input = last.dropFirst(seed.count + 1)
    let printed = Array(try Data(contentsOf: log)).text.split(separator: "\n").prefix(40).map {
      $0.prefix(300)
    }
    Issue.record(
      """
      \(name) ended with status \(child.terminationStatus) at TERCET_MUTATION_SEED=\(Array(seed).text)
      input (\(input.count) bytes): \(escaped(input.prefix(4_000)))
      \(printed.joined(separator: "\n"))
      """)
  }

  /// Checks one input for each seed. It must be called inside `isolated`.
  ///
  /// - Parameter check: returns whether the parser accepted the input, and throws if a result is wrong. Both answers
  ///   have to occur, or else the inputs do not test the parser.
  package static func forEachInput(
    seeds count: UInt64, processorSeconds: Int = 10, input: (inout Mutator) -> [UInt8],
    check: ([UInt8]) async throws -> Bool
  ) async throws {
    let record = try FileHandle(forWritingTo: URL(filePath: try #require(environment[recordVariable])))
    func note(_ bytes: [UInt8]) throws {
      try record.seek(toOffset: 0)
      try record.write(contentsOf: bytes)
      try record.truncate(atOffset: UInt64(bytes.count))
    }
    let caps = try ResourceCaps(processorSeconds: processorSeconds)
    var answers: [Bool] = []
    for seed in seeds(fixed: count) {
      var mutator = Mutator(seed: seed)
      let bytes = input(&mutator)
      try note(Array("\(seed)\n".utf8) + bytes)
      caps.beginInput()
      let isAccepted = try await check(bytes)
      if !answers.contains(isAccepted) { answers.append(isAccepted) }
    }
    try #require(
      answers.count == 2 || environment["TERCET_MUTATION_SEED"] != nil, "all inputs got one answer")
    try note(Array(finished.utf8))
  }

  private static func seeds(fixed count: UInt64) -> AnySequence<UInt64> {
    func number(_ name: String) -> UInt64? { environment[name].flatMap { UInt64($0) } }
    if let seed = number("TERCET_MUTATION_SEED") { return AnySequence([seed]) }
    guard let seconds = number("TERCET_MUTATION_SECONDS") else { return AnySequence(1...count) }
    let first = number("TERCET_FIRST_SEED") ?? UInt64(Date.now.timeIntervalSince1970) * 1_000_000
    let end = ContinuousClock.now + .seconds(seconds)
    return AnySequence((first...).lazy.prefix { $0 - first < count || ContinuousClock.now < end })
  }

  private static func escaped(_ bytes: ArraySlice<UInt8>) -> String {
    bytes.map {
      (32..<127).contains($0) && $0 != 92 ? String(Unicode.Scalar($0)) : String(format: "\\x%02x", $0)
    }
    .joined()
  }
}
