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

  func goal(index: UInt64, of purges: [Purge], firstIndex: UInt64? = nil) -> PurgeGoal {
    PurgeGoal(
      index: index, waitsForAll: wait == true, scope: PurgeScope(purges), firstIndex: firstIndex,
      replacementLimit: timeout == nil ? .tenMinutes : nil)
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
    var firstIndex: UInt64?
    if !parts.isEmpty { Interrupt.announce("only a part was purged; run the command again") }
    for part in parts {
      let reply = try await client.submit(.purge(part))
      firstIndex = firstIndex ?? reply.index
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
