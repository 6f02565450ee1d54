internal import Manager
internal import NIOCore
internal import NIOHTTP1

extension ClientSession {
  /// Streams the engine's events with the cluster's between them. The engine's response decides when the stream ends.
  func sendEvents(_ head: MessageHead, _ request: APIRequest) async throws {
    events.observe(await view())
    let query = EventQuery(request, at: EventLog.now)
    let client = client
    try await events.subscribe { recent, following in
      let relay = try await self.relay(head)
      let past = query.includesPast ? recent.filter(query.includes).map(\.document.bytes) : []
      try await relay.streamLines(first: past) { framing in
        for await event in following where query.includes(event) {
          try await client.write(event.document.bytes, as: framing)
        }
      }
    }
  }
}
