import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation

struct LogCommand: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "log",
    abstract: "Shows the history of changes.",
    discussion: """
      For the output of a service's containers, see `tercet logs`. For the URLs and keys of purges, see \
      `tercet cache log`.

      Examples:
        tercet log --limit 50
        tercet log --follow
      """)

  @Flag(name: .shortAndLong, help: "Keep showing new changes.")
  var follow = false

  @Option(
    parsing: .unconditional, help: ArgumentHelp("How many of the last intents to show.", valueName: "n"))
  var limit = 20

  @Argument(help: .private) var mistakenServices: [String] = []

  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    if let word = mistakenServices.first {
      throw ValidationError("Unexpected argument '\(word)'; for a service's output, use `tercet logs`")
    }
    guard limit >= 0 else {
      throw ValidationError("--limit must be a whole number of 0 or more, not \(limit)")
    }
  }

  func run(with client: OperatorClient) async throws {
    let page = try await client.history()
    AgeWarning.show(page.freshness)
    for record in page.records.suffix(limit) { show(record) }
    guard follow else { return }
    for try await record in client.followHistory(after: page.appliedIndex) { show(record) }
  }

  private func show(_ record: HistoryPage.Record) {
    cluster.show(record, or: Self.text(record))
  }

  static func text(_ record: HistoryPage.Record) -> String {
    let time = ClockTime.text(record.wallClockMilliseconds)
    let outcome =
      switch record.outcome {
      case .accepted: ""
      case .unchanged: " (nothing to change)"
      case .unrecognized(let word): " (\(word))"
      case .refused: " (refused: \(record.reason ?? ""))"
      }
    return "\(time)  \(record.index)  \(record.origin)  \(record.summary)\(outcome)".escapingControls
  }
}
