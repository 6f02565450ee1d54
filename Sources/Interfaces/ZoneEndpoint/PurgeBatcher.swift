import Cluster
import Manager
import NIOCore
import ServerSupport

/// Collects the purges that one event loop reads in one tick, from all its connections, and passes them to
/// the manager together: one call, one log entry and one callback for any number of clients.
///
/// It must be used only on its event loop.
final class PurgeBatcher {
  private let eventLoop: any EventLoop
  private let gateway: any ManagerGateway
  let origin: String
  private let metrics: EndpointMetrics
  private var purges: [Purge] = []
  /// The batch's purges as a set, to drop duplicates: they take effect together anyway.
  private var known: Set<Purge> = []
  private var bytes = 0
  private var waiting: [Waiting] = []

  private struct Waiting {
    let handler: EndpointHandler
    let request: UInt64
  }

  /// Keeps a log entry small relative to other log traffic. A request that exceeds the limit by itself is
  /// sent alone, so that its size cannot get other requests refused.
  private static let capacity = 1_000
  private static let maximumBytes = 128 << 10

  init(eventLoop: any EventLoop, gateway: any ManagerGateway, origin: String, metrics: EndpointMetrics) {
    self.eventLoop = eventLoop
    self.gateway = gateway
    self.origin = origin
    self.metrics = metrics
  }

  /// Adds a request's purges. The request is answered when they are committed or have failed.
  func add(_ requested: [Purge], for handler: EndpointHandler, request: UInt64) {
    eventLoop.preconditionInEventLoop()
    let size = requested.reduce(0) { $0 + $1.byteCount }
    if purges.count + requested.count > Self.capacity || bytes + size > Self.maximumBytes { send() }
    if waiting.isEmpty {
      // Runs once everything that is readable in this turn has been read.
      eventLoop.assumeIsolated().execute { self.send() }
    }
    for purge in requested where known.insert(purge).inserted { purges.append(purge) }
    bytes += size
    waiting.append(Waiting(handler: handler, request: request))
  }

  private func send() {
    guard !waiting.isEmpty else { return }
    let batch = NIOLoopBound(waiting, eventLoop: eventLoop)
    let sent = purges
    let accepted = waiting.count
    let start = NIODeadline.now()
    // Both arrays are handed on. Keeping their capacity would allocate the largest batch's size every time.
    purges = []
    waiting = []
    known.removeAll(keepingCapacity: true)
    bytes = 0
    gateway.purge(sent, for: accepted, origin: origin) { [eventLoop, metrics] result in
      switch result {
      case .success: metrics.purged(accepted, in: NIODeadline.now() - start)
      case .failure(let error): metrics.refused(accepted, error)
      }
      eventLoop.execute { Self.answer(batch.value, result) }
    }
  }

  private static func answer(_ waiting: [Waiting], _ result: Result<Void, GatewayError>) {
    let response: EndpointResponse =
      switch result {
      case .success: .ok
      case .failure(let error): .failure(error)
      }
    for one in waiting { one.handler.complete(one.request, with: response) }
    for one in waiting { one.handler.flushIfNeeded() }
  }
}
