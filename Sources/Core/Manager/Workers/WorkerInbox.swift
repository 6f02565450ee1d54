import Cluster

/// The worker's end of a `WorkerFeed`: joins chunks to updates, and applies these in order.
struct WorkerInbox: Sendable {
  /// As of this session. A deposed leader's session may be behind the state that the worker acts on.
  private(set) var state: State
  private(set) var reports = SortedMap<String, Report>()
  private var position: FeedPosition?
  private var bytes: [UInt8] = []

  init(cluster: String) { state = State(cluster: cluster) }

  /// Returns the reply, and the encoded update if this chunk completes it.
  mutating func take(_ chunk: [UInt8], at start: FeedPosition, of totalBytes: Int) -> (
    WorkerMessage, [UInt8]?
  ) {
    if start.session != position?.session, start.update == 0, start.offset == 0 {
      self = WorkerInbox(cluster: state.cluster)
      position = start
    }
    // A delayed first chunk may have started this session over.
    guard var next = position, next.session == start.session,
      (start.update, start.offset) <= (next.update, next.offset)
    else { return (.unknownSession(start.session), nil) }
    guard start == next else { return (.received(next), nil) }
    bytes += chunk
    next.offset = bytes.count
    var complete: [UInt8]?
    if bytes.count >= totalBytes {
      complete = bytes
      bytes = []
      next.update = next.update + 1
      next.offset = 0
    }
    position = next
    return (.received(next), complete)
  }

  mutating func apply(_ update: WorkerUpdate, of node: String) {
    update.delta.apply(to: &state, of: node)
    for name in update.silentNodes { reports[name] = nil }
    for report in update.reports { reports[report.description.name] = report }
  }
}
