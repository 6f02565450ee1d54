import APIClient
import APIDocuments
import ArgumentParser
import Cluster

/// How commands that purge wait for the caches.
struct PurgeWaiting: ParsableArguments {
  @Flag(
    inversion: .prefixedNo,
    help: "Wait for all caches, or for none; by default, for the reachable ones.")
  var wait: Bool?

  @Option(
    help: ArgumentHelp(
      "How long to wait; by default 30s, or 10m once a cache's task is being replaced.", valueName: "time"))
  var timeout: TimeLimit?

  private static let usualLimit = TimeLimit(duration: .seconds(30), description: "30s")
  /// With the last part, these parts fill less than half of the queue.
  private static let partsAhead = 3

  func goal(index: UInt64, of purges: [Purge], firstIndex: UInt64? = nil) -> PurgeGoal {
    PurgeGoal(
      index: index, waitsForAll: wait == true, scope: PurgeScope(purges), firstIndex: firstIndex,
      replacementLimit: timeout == nil ? .tenMinutes : nil)
  }

  /// Submits the parts of a list, and keeps at most `partsAhead` of them pending. A cache is flushed if the queue
  /// overflows. Returns the index of the first part.
  ///
  /// - Parameter awaitCaches: waits until the caches have a part. After it has returned false, the rest is sent at once.
  static func send(
    _ parts: [[Purge]], submit: ([Purge]) async throws -> UInt64,
    awaitCaches: (_ index: UInt64, _ part: [Purge]) async -> Bool
  ) async throws -> UInt64? {
    var indices: [UInt64] = []
    var cachesFollow = true
    for part in parts {
      if cachesFollow, case let oldest = indices.count - partsAhead, oldest >= 0 {
        cachesFollow = await awaitCaches(indices[oldest], parts[oldest])
      }
      indices.append(try await submit(part))
    }
    return indices.first
  }

  /// Purges, waits, and names the caches that are behind.
  func purge(_ purges: [Purge], with client: OperatorClient, _ cluster: ClusterOptions) async throws {
    var waiting = WaitOptions()
    waiting.detach = wait == false
    waiting.timeout = timeout ?? Self.usualLimit
    // No stack has this name, so the progress reports contain no services.
    let noStack = "-"
    var parts = PurgeCommand.parts(of: purges)
    let last = parts.popLast() ?? []
    if !parts.isEmpty { Interrupt.announce("only a part was purged; run the command again") }
    let silent = Waiting(client: client, options: waiting, isSilent: true, stack: noStack)
    let firstIndex = try await Self.send(parts) { part in
      try await client.submit(.purge(part)).index
    } awaitCaches: { index, part in
      guard wait != false else { return false }
      // The wait for the last part reports the failure.
      return (try? await silent.wait(for: self.goal(index: index, of: part))) != nil
    }
    var goal: PurgeGoal?
    let change = Change(
      client: client, cluster: cluster, waiting: waiting, stack: noStack, followUp: "tercet cache ls")
    let report = try await change.make(.purge(last), interrupted: "the purge continues") { reply in
      let made = self.goal(index: reply.index, of: purges, firstIndex: firstIndex)
      goal = made
      return made
    }
    guard let report, let goal else { return }
    for cache in goal.behind(in: report) {
      StandardError.line("tercet: cache \(cache) is \(PurgeGoal.unreachable)")
    }
  }
}
