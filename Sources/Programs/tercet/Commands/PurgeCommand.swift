import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct PurgeCommand: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "purge",
    abstract: "Purges URLs from all caches.",
    discussion: """
      Waits until all reachable caches have applied the purge, and names the others; --wait waits for those \
      too. An unreachable cache gets its purges in order when it returns. Until then it may serve the old \
      page: /cache at its zone endpoint answers 503 once a purge has been pending for too long.

      Examples:
        tercet purge https://www.example.org/news
        tercet purge /news                      # under every host
        tercet purge --ban 'obj.http.x-url ~ ^/news/'
        tercet purge --key front-page --wait
      """)

  @Argument(
    help: ArgumentHelp(
      "An address as a browser shows it, or a path to purge under every host.", valueName: "address"))
  var addresses: [String] = []

  @Option(
    help: ArgumentHelp("Purge all pages that match a ban expression (man vcl).", valueName: "expression"))
  var ban: [String] = []

  @Option(help: ArgumentHelp("Purge all pages with this tag (xkey, X-Ids-Involved).", valueName: "key"))
  var key: [String] = []

  @Option(
    help: ArgumentHelp(
      "Like --key, but a page is served during its grace period while it is fetched again.", valueName: "key")
  )
  var softKey: [String] = []

  @OptionGroup var waiting: PurgeWaiting
  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    guard !addresses.isEmpty || !ban.isEmpty || !key.isEmpty || !softKey.isEmpty else {
      throw ValidationError("name an address, a --ban or a --key")
    }
    for address in addresses where BrowserAddress(address) == nil {
      throw ValidationError(
        "'\(address)' is neither an address such as www.example.org/news nor a path that begins with /")
    }
    if let diagnostic = purges.lazy.compactMap(\.diagnostic).first { throw ValidationError(diagnostic) }
  }

  private var purges: [Purge] {
    addresses.compactMap(BrowserAddress.init).flatMap(\.purges) + ban.map { .ban(expression: $0) }
      + key.map { .key(name: $0, soft: false) } + softKey.map { .key(name: $0, soft: true) }
  }

  func run(with client: OperatorClient) async throws {
    try await waiting.purge(purges, with: client, cluster)
  }
}

/// How commands that purge wait for the caches.
struct PurgeWaiting: ParsableArguments {
  @Flag(
    inversion: .prefixedNo,
    help: "Wait for all caches, or for none; by default, for the reachable ones.")
  var wait: Bool?

  @Option(help: ArgumentHelp("How long to wait.", valueName: "time"))
  var timeout = TimeLimit(duration: .seconds(30), description: "30s")

  /// Purges, waits, and names the caches that are behind.
  func purge(_ purges: [Purge], with client: OperatorClient, _ cluster: ClusterOptions) async throws {
    var waiting = WaitOptions()
    waiting.detach = wait == false
    waiting.timeout = timeout
    // No stack has this name, so the progress reports contain no services.
    let noStack = "-"
    var goal: PurgeGoal?
    let report = try await Change(client: client, cluster: cluster, waiting: waiting, stack: noStack).make(
      .purge(purges), interrupted: "the purge continues"
    ) { reply in
      let made = PurgeGoal(index: reply.index, waitsForAll: wait == true)
      goal = made
      return made
    }
    guard let report, let goal else { return }
    for cache in goal.behind(in: report) {
      StandardError.line("tercet: cache \(cache) is \(PurgeGoal.unreachable)")
    }
  }
}
