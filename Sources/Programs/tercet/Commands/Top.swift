import APIClient
import APIDocuments
import ArgumentParser
import Quantities

struct Top: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "top",
    abstract: "Shows each service's requests, errors, latency, CPU and memory.",
    discussion: """
      On a terminal it refreshes every 2 s until Ctrl-C. Otherwise, and with --once or --json, it measures for 2 s and \
      prints once. The median and the 95th percentile are of the time until a response begins, for the responses of \
      those 2 s. A request is in flight until its response begins. CPU is in percent of one core. To see which \
      requests are slow, use `tercet logs` with --slow-requests.

      Examples:
        tercet top
        tercet top shop --tasks
      """)

  @Argument(help: "Only this stack's services.", completion: .names(.stack))
  var stack: String?

  @Flag(help: "Show a line for each task too.")
  var tasks = false

  @Flag(help: "Print once.")
  var once = false

  @OptionGroup var cluster: ClusterOptions

  /// The output with `--json`.
  private struct Document: Encodable {
    let services: [ServiceLoad]
    /// Why a manager did not answer, by its name.
    let unreachable: [String: String]
    /// The nodes whose version does not time requests.
    let untimed: [String]
  }

  func run(with client: OperatorClient) async throws {
    let terminal = Terminal.standardOutput
    let refreshes = terminal.isTerminal && !once && !cluster.json
    if let stack { try await client.status().require(.stack, named: stack) }
    var before = await client.usage()
    try before.requireOne()
    repeat {
      try await Task.sleep(for: .seconds(2))
      let now = await client.usage()
      let services = ServiceLoad.all(from: before.documents, to: now.documents)
        .filter { load in stack.map { load.name.hasPrefix("\($0)/") } ?? true }
      before = now
      let untimed = now.documents.filter { !$0.timesRequests }.map(\.node)
      guard !cluster.json else {
        return terminal.line(
          JSON.text(Document(services: services, unreachable: now.failures, untimed: untimed)))
      }
      // Home, and clear the screen.
      terminal.writeUnescaped((refreshes ? "\u{1b}[H\u{1b}[2J" : "") + table(of: services).text + "\n")
      now.warnOfFailures()
      for node in untimed {
        StandardError.line(
          "tercet: the response times and requests in flight lack the requests that enter at \(node); upgrade that node"
        )
      }
    } while refreshes
  }

  private func table(of services: [ServiceLoad]) -> TextTable {
    func tenths(_ value: Double) -> String { "\(Int(value * 10 + 0.5) / 10).\(Int(value * 10 + 0.5) % 10)" }
    func cpu(_ use: ServiceLoad.Use) -> String {
      "\(tenths(use.cpuCores * 100))%" + (use.cpuLimitCores.map { " of \(Int($0 * 100 + 0.5))%" } ?? "")
    }
    func memory(_ use: ServiceLoad.Use) -> String {
      "\(SizeText(bytes: use.memoryBytes))"
        + (use.memoryLimitBytes.map { " of \(SizeText(bytes: $0))" } ?? "")
    }
    func time(_ milliseconds: Int?) -> String { milliseconds.map { "\($0) ms" } ?? "-" }
    var table = TextTable([
      "service", "tasks", "req/s", "5xx/s", "median", "p95", "in flight", "cpu", "memory", "restarts",
      "oom kills",
    ])
    for service in services {
      table.add([
        service.name, "\(service.tasks.count)", tenths(service.requestsPerSecond),
        tenths(service.errorsPerSecond),
        time(service.medianMilliseconds), time(service.p95Milliseconds), "\(service.requestsInFlight)",
        cpu(service.total), memory(service.total),
        "\(service.restarts)", "\(service.outOfMemoryKills)",
      ])
      for task in service.tasks where tasks {
        table.add([
          "  \(task.slot) on \(task.node)", "", "", "", "", "", "", cpu(task.use), memory(task.use), "", "",
        ])
      }
    }
    return table
  }
}
