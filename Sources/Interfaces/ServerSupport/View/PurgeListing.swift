package import APIDocuments
package import Cluster
import DequeModule
import Manager
import WireFormat

/// The recent purges as one operator may see them. The history says which entries were accepted, and the manager's log
/// has their URLs and keys, so a purge costs nothing more for being listed.
///
/// An admin sees all purges. A deployer sees those that its stacks' purgers got, the URLs on hosts that only its stacks
/// serve, and the flushes of its stacks.
package struct PurgeListing {
  private let history: Deque<HistoryRecord>
  private let grant: Grant
  /// The stacks that have a host among their routes or their purger's sites. It stays empty for an admin.
  private var stacksByHost: [String: Set<String>] = [:]

  package init(_ state: State, for grant: Grant) {
    history = state.history.purges
    self.grant = grant
    guard grant.role != .admin else { return }
    for (stack, purger) in state.purgers {
      for site in purger.sites { stacksByHost[site.lowercased(), default: []].insert(stack) }
    }
    for (name, service) in state.services {
      for route in service.specification.routes { stacksByHost[route.host, default: []].insert(name.stack) }
    }
  }

  /// Whether the history may have dropped purges that came after the index.
  package func hasGap(after index: UInt64) -> Bool {
    guard history.count == History.purgeCapacity, let oldest = history.first else { return false }
    return oldest.index > index + 1
  }

  /// The last `limit` records after an index, in the log's order.
  package func records(after index: UInt64, limit: Int = .max, from gateway: any ManagerGateway) async
    -> [PurgeLog.Record]
  {
    let accepted = history.filter { $0.index > index && !$0.outcome.isRefused }
    guard !accepted.isEmpty else { return [] }
    let commands = await gateway.commands(at: accepted.map(\.index))
    var records: [PurgeLog.Record] = []
    for entry in accepted.reversed() where records.count < limit {
      if let record = record(of: entry, command: commands[entry.index]) { records.append(record) }
    }
    return records.reversed()
  }

  /// The entry's record, or nil if the operator may see nothing of the entry.
  private func record(of entry: HistoryRecord, command: [UInt8]?) -> PurgeLog.Record? {
    var record = PurgeLog.Record(
      index: entry.index, wallClockMilliseconds: entry.wallClockMilliseconds, origin: entry.origin)
    let purger = Manager.PurgeRequest.purger(ofOrigin: entry.origin)
    let isOwnSender = purger.map(grant.covers) ?? (grant.role == .admin)
    // A manager halts at an entry that it cannot decode, so an applied entry decodes.
    guard let command, case .purge(let purges)? = try? Proposal(decoding: command).intent else {
      record.summary = entry.summary
      return isOwnSender ? record : nil
    }
    let visible = purges.filter { isVisible($0, isOwnSender: isOwnSender) }
    record.purges = visible.map(PurgeLog.Item.init)
    return visible.isEmpty ? nil : record
  }

  private func isVisible(_ purge: Purge, isOwnSender: Bool) -> Bool {
    switch purge {
    case .address(let host?, _):
      guard let stacks = stacksByHost[host.lowercased()] else { return isOwnSender }
      return isOwnSender ? stacks.contains(where: grant.covers) : stacks.allSatisfy(grant.covers)
    case .request(let request): return request.stack.map(grant.covers) ?? isOwnSender
    case .flush(let stack): return grant.covers(stack: stack)
    case .address, .ban, .key: return isOwnSender
    }
  }
}

extension PurgeLog.Item {
  fileprivate init(_ purge: Purge) {
    switch purge {
    case .everything: self.init(kind: "flush", value: "all")
    case .address(let host, let path): self.init(kind: "url", value: Self.url(host: host, path: path))
    case .ban(let expression): self.init(kind: "ban", value: expression)
    case .key(let name, let soft): self.init(kind: soft ? "softKey" : "key", value: name)
    case .flush(let stack): self.init(kind: "flush", value: stack)
    case .request(let request):
      self.init(
        kind: "request", value: Self.url(host: request.host, path: request.path),
        headers: request.headers.map(\.name))
    }
  }

  /// A client may have sent a login as a part of the host.
  private static func url(host: String?, path: String) -> String {
    let name = host?.utf8.split(separator: UInt8(ascii: "@"), omittingEmptySubsequences: false).last
    return (name.map { String(decoding: $0, as: UTF8.self) } ?? "") + path
  }
}
