import APIClient
import APIDocuments
import ArgumentParser
import Foundation
import NIOCore
import Timing

struct Uptime: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "uptime",
    abstract: "Shows whether the stacks' URLs are up, as each zone sees them.",
    discussion: """
      Routed hosts are checked through each node's own HAProxy. A service names other URLs in labels such as \
      tercet.uptime.home.url. Exit code 0, even if a URL is down.

      Examples:
        tercet uptime
        tercet uptime --json
      """)

  @OptionGroup var cluster: ClusterOptions

  /// The output with `--json`.
  private struct Document: Encodable {
    let checks: [UptimeStatus]
    /// Why a manager did not answer, by its name.
    let unreachable: [String: String]
  }

  func run(with client: OperatorClient) async throws {
    let answers = await client.monitoring(within: .seconds(5))
    try answers.requireOne()
    let checks = UptimeStatus.all(from: answers.documents)
    let terminal = Terminal.standardOutput
    guard !cluster.json else {
      return terminal.line(JSON.text(Document(checks: checks, unreachable: answers.failures)))
    }
    answers.warnOfFailures()
    guard !checks.isEmpty else {
      return terminal.line("No URL is probed. Add `tercet.uptime.NAME.url=URL` to a service's deploy.labels.")
    }
    let zones = Set(client.managers.map(\.zone) + answers.documents.map(\.zone)).sorted()
    var table = TextTable(
      ["service", "check", "url", "state"] + zones.map { "from \($0)" } + ["certificate"])
    for check in checks {
      let results = zones.map { zone in
        check.zones.first { $0.zone == zone }.map { $0.latencyMilliseconds.map { "\($0) ms" } ?? "down" }
          ?? (answers.documents.contains { $0.zone == zone } ? "-" : "?")
      }
      table.add([check.service, check.name, check.url, check.summary] + results + [certificate(of: check)])
    }
    terminal.line(table.text)
    for check in checks {
      for zone in check.zones {
        if let failure = zone.failure {
          terminal.line(terminal.paint("\(check.url) from zone \(zone.zone): \(failure)", .red))
        }
      }
    }
  }

  private func certificate(of check: UptimeStatus) -> String {
    guard let end = check.certificateExpiresMilliseconds else { return "-" }
    let left = end / 1_000 - Int64(Date.now.timeIntervalSince1970)
    return left < 0 ? "expired" : "\(DurationText(seconds: left).rounded()) left"
  }
}

extension NodeAnswers {
  private var reasons: [String] {
    failures.sorted { $0.key < $1.key }.map { "manager \($0.key): \($0.value)" }
  }

  /// - Throws: `CommandFailure` if no manager has answered.
  func requireOne() throws {
    if documents.isEmpty {
      throw CommandFailure(.noQuorum, (["no manager answered"] + reasons).joined(separator: "\n  "))
    }
  }

  func warnOfFailures() { for reason in reasons { StandardError.line("tercet: \(reason)") } }
}
