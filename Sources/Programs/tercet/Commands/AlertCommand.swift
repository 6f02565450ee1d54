import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import NIOCore

struct AlertCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "alert", abstract: "Lists recent alerts, and tests their receivers.",
    discussion: """
      `tercet cluster settings` sets the receivers.

      Examples:
        tercet alert ls
        tercet alert test
      """, subcommands: [List.self, Test.self])

  struct List: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "ls", abstract: "Lists the open and the recent alerts.",
      discussion: """
        The managers keep the alerts in memory, also without a receiver. The command needs no quorum.

        Examples:
          tercet alert ls
          tercet alert ls --open --json
        """)

    @Flag(help: "Leave out the alerts that are resolved.")
    var open = false

    @OptionGroup var cluster: ClusterOptions

    /// The output with `--json`.
    private struct Document: Encodable {
      let alerts: [Alert]
      /// Why a manager did not answer, by its name.
      let unreachable: [String: String]
    }

    func run(with client: OperatorClient) async throws {
      let answers = await client.monitoring(within: .seconds(5))
      try answers.requireOne()
      if !cluster.json { answers.warnOfFailures() }
      let alerts = Alert.all(from: answers.documents).filter { !open || $0.resolvedMilliseconds == nil }
      func time(_ milliseconds: Int64) -> String { String(ClockTime.text(milliseconds).dropLast(4)) }
      var table = TextTable(["started", "resolved", "kind", "severity", "sent to", "summary"])
      for alert in alerts {
        table.add([
          time(alert.startedMilliseconds), alert.resolvedMilliseconds.map(time) ?? "open", alert.kind,
          alert.severity?.rawValue ?? "-",
          alert.receivers.isEmpty ? "nobody" : alert.receivers.joined(separator: ","), alert.summary,
        ])
      }
      cluster.show(
        Document(alerts: alerts, unreachable: answers.failures),
        or: alerts.isEmpty ? "No \(open ? "open" : "recent") alerts." : table.text)
    }
  }

  struct Test: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "test",
      abstract: "Sends a test message to each receiver from each manager.",
      discussion: """
        Any manager may become the one that sends. Exit code 1 if a message fails, a manager does not answer, or \
        there is no receiver. A failure stays in `tercet status` until that manager succeeds or the receiver is changed.

        Example:
          tercet alert test
        """)

    @OptionGroup var cluster: ClusterOptions

    /// The output with `--json`.
    private struct Document: Encodable {
      let tests: [ReceiverTest]
      /// Why a manager made no test, by its name.
      let unreachable: [String: String]
    }

    func run(with client: OperatorClient) async throws {
      // The client learns the current managers from this answer.
      guard try await client.status().rehearsal != true else {
        throw CommandFailure(.error, RecoveryStage.refusal("notifies nobody"))
      }
      let answers = await client.testReceivers()
      let made = answers.documents.flatMap(\.self)
      let managers = client.managers.map(\.name).filter { answers.failures[$0] == nil }.sorted()
      let tests = Set(made.map(\.receiver)).sorted().flatMap { receiver in
        managers.map { manager in
          made.first { ($0.manager, $0.receiver) == (manager, receiver) }
            ?? ReceiverTest(
              manager: manager, receiver: receiver, failure: "it is only in other managers' files")
        }
      }
      var table = TextTable(["receiver", "from", "result"])
      for test in tests {
        table.add([test.receiver, test.manager, test.failure.map { "failed: \($0)" } ?? "sent"])
      }
      if cluster.json || !tests.isEmpty {
        cluster.show(Document(tests: tests, unreachable: answers.failures), or: table.text)
      }
      answers.warnOfFailures()
      guard answers.failures.isEmpty else { throw CommandFailure(.error, nil) }
      guard !tests.isEmpty else {
        throw CommandFailure(.error, "there is no receiver; set one with `tercet cluster settings webhook=-`")
      }
      guard tests.allSatisfy({ $0.failure == nil }) else {
        throw CommandFailure(
          .error, "a receiver has failed; repair it or change it with `tercet cluster settings`")
      }
    }
  }
}
