import CoreMetrics
import DequeModule
import Logging
import Support
import Synchronization

/// The items of one OTLP signal that wait for the collector. Adding never blocks: a full queue drops its
/// oldest items.
final class ExportQueue: Sendable {
  private struct Batch {
    /// The encoded items, by their encoded resource.
    var items: [[UInt8]: Protobuf] = [:]
    var count = 0
    var bytes = 0

    /// The three export requests have the same shape.
    var request: [UInt8] {
      Protobuf { request in
        for (resource, items) in items {
          request.message(1) {
            $0.data(1, resource)
            $0.data(2, Protobuf { $0.message(1) { $0.string(1, "tercet") } }.bytes + items.bytes)
          }
        }
      }.bytes
    }
  }

  private struct Waiting {
    var full = Deque<(request: [UInt8], count: Int)>()
    var open = Batch()
  }

  private static let batchBytes = 256 << 10

  let signal: String
  private let maximumBatches: Int
  private let counters: Instruments.Destination
  private let waiting = Mutex(Waiting())

  init(signal: String, maximumBytes: Int, instruments: Instruments) {
    self.signal = signal
    maximumBatches = maximumBytes / Self.batchBytes
    counters = instruments.destination(signal)
  }

  /// - Parameter count: a metric's data points, which is what a collector counts.
  func add(_ item: [UInt8], of resource: [UInt8], count: Int = 1) {
    waiting.withLock { waiting in
      waiting.open.items[resource, default: Protobuf()].data(2, item)
      waiting.open.count += count
      waiting.open.bytes += item.count
      guard waiting.open.bytes >= Self.batchBytes else { return }
      waiting.full.append((waiting.open.request, waiting.open.count))
      waiting.open = Batch()
      if waiting.full.count > maximumBatches {
        counters.dropped.increment(by: waiting.full.removeFirst().count)
      }
    }
  }

  private func take() -> (request: [UInt8], count: Int)? {
    waiting.withLock { waiting in
      if let batch = waiting.full.popFirst() { return batch }
      guard waiting.open.count > 0 else { return nil }
      defer { waiting.open = Batch() }
      return (waiting.open.request, waiting.open.count)
    }
  }

  /// Sends until the task is cancelled, one request at a time.
  func run(to collector: Receivers.Collector, by sender: HTTPSender, logger: Logger) async {
    let notice = RareNotice(logger)
    while !Task.isCancelled {
      if waiting.withLock({ $0.full.isEmpty }) { await pause(for: .seconds(1)) }
      guard !Task.isCancelled, let batch = take() else { continue }
      var failures = 0
      while !Task.isCancelled {
        let delivery = await send(batch, to: collector, by: sender)
        switch delivery.outcome {
        case .accepted:
          if let partial = delivery.partialSuccess {
            notice.tell(
              "the collector rejects \(partial.rejected) of the \(signal): \(partial.message.debugDescription)"
            )
          }
        case .rejected(let reason):
          notice.tell("the collector rejects \(signal): \(reason); check monitoring.otlp")
        case .postponed(let reason):
          if !Task.isCancelled { notice.tell("cannot send \(signal) to the collector, retrying: \(reason)") }
          failures += 1
          await pause(for: delivery.delay ?? retryDelay(afterFailures: failures))
          continue
        }
        break
      }
    }
  }

  /// Makes one attempt to send the remaining items when the manager stops.
  func flush(to collector: Receivers.Collector, by sender: HTTPSender) async {
    while let batch = take(), await send(batch, to: collector, by: sender).outcome == .accepted {}
  }

  private func send(
    _ batch: (request: [UInt8], count: Int), to collector: Receivers.Collector, by sender: HTTPSender
  )
    async -> Delivery
  {
    let delivery = await counters.measure {
      await sender.send(
        batch.request, to: "\(collector.endpoint)/v1/\(signal)",
        headers: collector.headers.map { ($0.name, $0.value) } + [("content-type", "application/x-protobuf")],
        rules: .otlp)
    }
    switch delivery.outcome {
    case .accepted:
      let rejected = min(delivery.partialSuccess?.rejected ?? 0, batch.count)
      counters.sent.increment(by: batch.count - rejected)
      counters.dropped.increment(by: rejected)
    case .rejected: counters.dropped.increment(by: batch.count)
    case .postponed: break
    }
    return delivery
  }
}
