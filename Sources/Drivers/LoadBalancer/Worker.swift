import Foundation

/// The runtime API of one worker process (management guide, "Unix Socket commands").
struct Worker: Sendable {
  let socket: RuntimeSocket
  /// Set if `socket` is the master's, which passes commands on to this process.
  var process: Int?

  /// The servers of all backends.
  func servers() async throws(LoadBalancerError) -> [StatisticsRow] {
    try StatisticsRow.read(try await ask("show stat -1 4 -1"), from: socket.path)
  }

  /// The peers whose checks fail.
  func silentPeers() async throws(LoadBalancerError) -> [StatisticsRow] {
    let answer = try await ask("show stat \(Rendering.reachableBackend) 4 -1")
    if answer.hasPrefix("No such proxy") { return [] }
    return try StatisticsRow.read(answer, from: socket.path).filter { $0.status.hasPrefix("DOWN") }
  }

  func frontendNames() async throws(LoadBalancerError) -> Set<String> {
    Set(try StatisticsRow.read(try await ask("show stat -1 1 -1"), from: socket.path).map(\.proxy))
  }

  /// A process-wide integer; nil if it is not set.
  func variable(_ name: String) async throws(LoadBalancerError) -> Int? { try await variables([name])[name] }

  /// Those of the process-wide integers that are set.
  func variables(_ names: [String]) async throws(LoadBalancerError) -> [String: Int] {
    try await values(of: names).compactMapValues { Int($0) }
  }

  /// Those of the process-wide variables that are set. The answer for one reads `proc.x: type=sint value=<1>`.
  func values(of names: [String]) async throws(LoadBalancerError) -> [String: String] {
    var values: [String: String] = [:]
    let target = process.map { "@!\($0) " } ?? ""
    for start in stride(from: 0, to: names.count, by: 100) {
      let question = names[start...].prefix(100).map { "\(target)get var \($0)" }.joined(separator: "; ")
      for line in try await socket.ask(question).split(separator: "\n") where line.hasSuffix(">") {
        values[String(line.prefix { $0 != ":" })] = String(line.drop { $0 != "<" }.dropFirst().dropLast())
      }
    }
    return values
  }

  func setVariable(_ name: String, to value: Int) async throws(LoadBalancerError) {
    // The mode must be set on the master's own session: it passes each command on separately.
    let target = process.map { "@!\($0) " } ?? ""
    try await Worker(socket: socket).command("experimental-mode on; \(target)set var \(name) int(\(value))")
  }

  /// HAProxy's response to most commands is empty on success and a message on failure.
  func command(_ command: String, expecting answer: String = "") async throws(LoadBalancerError) {
    let given = try await ask(command).trimmingCharacters(in: .whitespacesAndNewlines)
    guard answer.isEmpty ? given.isEmpty : given.hasPrefix(answer) else {
      throw .commandRefused(command, answer: given)
    }
  }

  func ask(_ question: String) async throws(LoadBalancerError) -> String {
    try await socket.ask(process.map { "@!\($0) \(question)" } ?? question)
  }
}
