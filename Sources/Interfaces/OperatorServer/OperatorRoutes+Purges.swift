import APIDocuments
import Cluster
import Hummingbird
import Manager
import ServerSupport
import Timing

// A URL may hold a secret, so purges have the audience of a service's logs: no viewer and no node may list them.

extension OperatorRoutes {
  @Sendable func getPurges(_ request: Request, _ context: OperatorContext) async throws -> Response {
    guard let grant = context.caller?.grant else { throw APIFailure.forbidden("this is for operators only") }
    let after = try request.number("after", as: UInt64.self, atMost: .max - 1)
    if request.flag("follow") { return try await purgeStream(after: after, for: grant) }
    let limit = try request.number("limit", as: Int.self) ?? .max
    let reader = await confirmedReader()
    let listing = PurgeListing(reader.state, for: grant)
    var records = await listing.records(after: after ?? 0, limit: limit, from: gateway)
    if let after, !records.isEmpty, listing.hasGap(after: after) { records[0].followsGap = true }
    return .json(
      PurgeLog(
        answeredBy: reader.view.node, appliedIndex: reader.state.appliedIndex, isCurrent: reader.isCurrent,
        unconfirmedMilliseconds: reader.view.unconfirmedFor.milliseconds, records: records))
  }

  private struct Position {
    /// The log index, or nil before the first events, if the client has named no index.
    var index: UInt64?
    /// The gap is reported with the next record that the client may see.
    var hasGap = false
  }

  private func purgeStream(after start: UInt64?, for grant: Grant) async throws -> Response {
    try await eventStream(from: Position(index: start)) { position in
      let state = await self.gateway.view().state
      let listing = PurgeListing(state, for: grant)
      if let index = position.index, listing.hasGap(after: index) { position.hasGap = true }
      var records = await listing.records(after: position.index ?? 0, from: self.gateway)
      position.index = max(position.index ?? 0, state.appliedIndex)
      if position.hasGap, !records.isEmpty {
        records[0].followsGap = true
        position.hasGap = false
      }
      return records.map { ServerSentEvent(PurgeLog.eventName, $0, id: $0.index) }
    }
  }
}
