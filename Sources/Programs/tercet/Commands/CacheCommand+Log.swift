import APIClient
import APIDocuments
import ArgumentParser
import Cluster

extension CacheCommand {
  struct Log: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "log",
      abstract: "Shows the recent purges with their URLs, keys and sender.",
      discussion: """
        Each line has the time, the log index, the sender, and one URL, key or ban. The sender is operator/NAME, \
        purger/STACK, or door/NODE for a zone endpoint. The cluster keeps the last \(History.purgeCapacity) \
        entries with purges. A deployer sees only the purges of its own stacks.

        Examples:
          tercet cache log
          tercet cache log --follow
          tercet cache log --limit 200 --json
        """)

    @Flag(name: .shortAndLong, help: "Keep showing new purges.")
    var follow = false

    @Option(
      parsing: .unconditional, help: ArgumentHelp("How many of the last entries to show.", valueName: "n"))
    var limit = 20

    @OptionGroup var cluster: ClusterOptions

    func validate() throws {
      guard limit >= 0 else {
        throw ValidationError("--limit must be a whole number of 0 or more, not \(limit)")
      }
    }

    func run(with client: OperatorClient) async throws {
      let log = try await client.purges(limit: limit)
      AgeWarning.show(log.freshness)
      for record in log.records { show(record) }
      guard follow else { return }
      for try await record in client.followPurges(after: log.appliedIndex) { show(record) }
    }

    private func show(_ record: PurgeLog.Record) {
      if record.followsGap ?? false {
        StandardError.line(
          "tercet: purges before index \(record.index) may be missing: they came faster than they were read")
      }
      cluster.show(record, or: Self.lines(record).joined(separator: "\n"))
    }

    static func lines(_ record: PurgeLog.Record) -> [String] {
      let start = "\(ClockTime.text(record.wallClockMilliseconds))  \(record.index)  \(record.origin)  "
      let texts = record.purges?.map { item in
        "\(item.kind) \(item.value)" + (item.headers.map { " with \($0.joined(separator: ", "))" } ?? "")
      }
      let summary = "\(record.summary ?? "purge") (the log no longer has the details)"
      return (texts ?? [summary]).map { (start + $0).escapingControls }
    }
  }
}
