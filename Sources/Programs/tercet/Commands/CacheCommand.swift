import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Timing

struct CacheCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cache", abstract: "Lists the caches or their purges, or flushes them.",
    subcommands: [List.self, Log.self, Flush.self])

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls",
      abstract: "Lists the caches and their pending purges.",
      discussion: """
        POSITION is the log index up to which all purges are applied. PENDING is the number of later purges, \
        and OLDEST the age of the first. HITS is the hit ratio since Varnish started. Problems follow the \
        table, including flushes after Varnish rejected a purge.

        Examples:
          tercet cache ls
          tercet cache ls --json
        """)

    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let status = try await client.status()
      AgeWarning.show(status.freshness)
      let caches = status.caches
      cluster.show(caches, or: Self.table(caches, unheard: status.unheard).text)
      guard !cluster.json else { return }
      for problem in Self.problems(status) { Terminal.standardOutput.line("! \(problem)") }
    }

    /// The cache problems that the nodes report.
    static func problems(_ status: ClusterStatus) -> [String] {
      (status.problemDetails ?? []).filter { problem in
        [.cacheStale, .purgeFailed, .purgeIneffective, .fallbackUsed].contains(problem.code)
          && status.caches.contains { $0.name == problem.subject }
      }.map(\.message)
    }

    static func table(_ caches: [CacheStatus], unheard: [String]? = nil) -> TextTable {
      var table = TextTable([
        "cache", "node", "state", "position", "pending", "oldest", "bans", "hits", "objects",
      ])
      for cache in caches {
        table.add([
          cache.name, cache.node, cache.state(unheard: unheard), String(cache.position),
          cache.lag.map(String.init) ?? "everything", cache.age, cache.bans.map(String.init) ?? "-",
          cache.counts?.hitRatio ?? "-", cache.counts.map { String($0.objects) } ?? "-",
        ])
      }
      return table
    }
  }

  struct Flush: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "flush",
      abstract: "Flushes all caches, or those of one stack.",
      discussion: """
        Every page must be fetched again, so expect load on the sites. With a stack, only the caches that can hold \
        its pages are flushed. Those include the nodes' own caches.

        Examples:
          tercet cache flush
          tercet cache flush staging
        """)

    @Argument(help: "The stack whose pages to flush; by default, all pages.", completion: .names(.stack))
    var stack: String?

    @Flag(name: [.customShort("y"), .customLong("yes")], help: "Do not ask for confirmation.")
    var isConfirmed = false

    @OptionGroup var waiting: PurgeWaiting
    @OptionGroup var cluster: ClusterOptions

    var submittedNames: [(kind: NameKind, name: String?)] { [(.stack, stack)] }

    func run(with client: OperatorClient) async throws {
      let caches = stack.map { "the caches of \($0) and the nodes' own caches" } ?? "all caches"
      if !isConfirmed { try Question.confirm("Flush all pages from \(caches)?") }
      try await waiting.purge([stack.map { .flush(stack: $0) } ?? .everything], with: client, cluster)
    }
  }
}

extension CacheStatus {
  func state(unheard: [String]?) -> String {
    reachable ? "reachable" : unheard?.contains(node) == true ? "unknown" : "unreachable"
  }

  /// The age of the oldest pending purge.
  var age: String {
    guard lag != 0 else { return "-" }
    guard let staleMilliseconds else { return "unknown" }
    return DurationText(milliseconds: staleMilliseconds).rounded().compact
  }
}

extension CacheCounts {
  /// The hit ratio, such as `93.4%`; nil before the first request.
  fileprivate var hitRatio: String? {
    let requests = hits + misses
    guard requests > 0 else { return nil }
    let permille = hits * 1_000 / requests
    return "\(permille / 10).\(permille % 10)%"
  }
}
