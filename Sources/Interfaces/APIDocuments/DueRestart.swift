import Cluster

/// A program that runs files which an upgrade has replaced. Property names are the JSON keys.
public struct DueRestart: Hashable, Codable, Sendable {
  /// Such as `dockerd` or `haproxy`.
  public var program: String
  /// The paths of its replaced executable and libraries.
  public var files: [String]

  package init(program: String, files: [String]) {
    self.program = program
    self.files = files
  }
}

/// `POST /v1/restarts`: a drained node has restarted the programs that were due. Property names are the JSON keys.
public struct RestartReply: Hashable, Codable, Sendable {
  /// As in `DueRestart.program`.
  public var restarted: [String]

  package init(restarted: [String]) { self.restarted = restarted }
}

extension [DueRestart] {
  /// Such as `a restart is due for haproxy, tercetd (replaced: libssl.so.3)`.
  package var summary: String {
    let names = Set(flatMap(\.files).compactMap { $0.split(separator: "/").last }).sorted()
    let rest = names.count > 4 ? " and \(names.count - 4) more" : ""
    return "a restart is due for \(map(\.program).joined(separator: ", ")) "
      + "(replaced: \(names.prefix(4).joined(separator: ", "))\(rest))"
  }
}

extension DatabaseStatus {
  /// The nodes whose server runs a replaced program or library.
  package var nodesWithReplacedFiles: [String] {
    servers.filter { server in
      (server.pendingRestart ?? []).contains { $0.hasPrefix(DatabaseObservation.replacedFilePrefix) }
    }.map(\.node)
  }
}
