import Logging

extension VarnishCache {
  /// By default Varnish's ban lurker waits a minute before it tests a ban, and the ban list is unbounded.
  private static let limits = [("ban_lurker_age", "1"), ("ban_cutoff", "5000")]

  /// Bounds Varnish's ban list unless the operator has set the parameters. All purges of a cache in a
  /// container are bans, and each is tested at every hit. This runs for each connection, because Varnish
  /// loses the values when it restarts.
  func limitBans(_ line: CommandLine) async throws(VarnishError) {
    let shown = try await line.send(Self.limits.map { Command.showParameter($0.0) })
    for ((name, value), reply) in zip(Self.limits, shown) where reply.isSuccess && reply.isDefault {
      let answer = try await line.send([.setParameter(name, value)])[0]
      let metadata: Logger.Metadata = [
        "cache": "\(configuration.name)", "parameter": "\(name)", "value": "\(value)",
      ]
      if answer.isSuccess {
        logger.info("set a parameter of Varnish that keeps its list of bans short", metadata: metadata)
      } else {
        logger.warning(
          "Varnish refuses a parameter that keeps its ban list short; start varnishd with -p \(name)=\(value)",
          metadata: metadata)
      }
    }
  }
}

extension CommandReply {
  /// Whether `param.show` reports the default value.
  fileprivate var isDefault: Bool {
    text.split(separator: "\n").contains { $0.contains("Value is:") && $0.hasSuffix("(default)") }
  }
}
