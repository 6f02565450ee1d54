import CoreMetrics
import ServerSupport

/// The counters of monitoring itself. They are swift-metrics instruments, kept in the manager's registry.
struct Instruments: Sendable {
  /// The counters of one destination, such as `logs` or `sentry`.
  struct Destination: Sendable {
    let sent: CoreMetrics.Counter
    let dropped: CoreMetrics.Counter
    let failures: CoreMetrics.Counter
    let duration: CoreMetrics.Timer

    /// Sends one request, and records its time and failure.
    func measure(_ send: () async -> Delivery) async -> Delivery {
      let began = ContinuousClock.now
      let delivery = await send()
      record(since: began, hasFailed: delivery.outcome != .accepted)
      return delivery
    }

    func record(since began: ContinuousClock.Instant, hasFailed: Bool) {
      duration.recordNanoseconds(Int64((.now - began) / .nanoseconds(1)))
      if hasFailed { failures.increment() }
    }
  }

  private let factory: RegistryFactory

  init(_ registry: MetricsRegistry) { factory = RegistryFactory(registry: registry) }

  /// To be called once for each name.
  func destination(_ name: String) -> Destination {
    let dimensions = [("destination", name)]
    func counter(_ label: String) -> CoreMetrics.Counter {
      .init(label: label, dimensions: dimensions, factory: factory)
    }
    return Destination(
      sent: counter("tercet_export_sent_total"), dropped: counter("tercet_export_dropped_total"),
      failures: counter("tercet_export_failures_total"),
      duration: .init(label: "tercet_export_duration_seconds", dimensions: dimensions, factory: factory))
  }
}

/// swift-metrics' backend. Recorders and timers become histograms.
private struct RegistryFactory: MetricsFactory {
  let registry: MetricsRegistry

  private static let help = [
    "tercet_export_sent_total":
      "Log lines, spans, data points, alerts or heartbeats that a receiver accepted.",
    "tercet_export_dropped_total":
      "Items dropped because a buffer was full or the receiver rejected them.",
    "tercet_export_failures_total": "Requests to a receiver that failed.",
    "tercet_export_duration_seconds": "Time of a request to a receiver.",
  ]

  private final class Count: CounterHandler {
    let counter: ServerSupport.Counter

    init(_ counter: ServerSupport.Counter) { self.counter = counter }
    func increment(by amount: Int64) { counter.add(UInt64(clamping: amount)) }
    /// A Prometheus counter only rises.
    func reset() {}
  }

  private final class Distribution: RecorderHandler, TimerHandler {
    let histogram: Histogram

    init(_ histogram: Histogram) { self.histogram = histogram }
    func record(_ value: Int64) { histogram.observe(Double(value)) }
    func record(_ value: Double) { histogram.observe(value) }
    func recordNanoseconds(_ duration: Int64) { histogram.observe(Double(duration) / 1e9) }
  }

  func makeCounter(label: String, dimensions: [(String, String)]) -> any CounterHandler {
    Count(
      registry.counter(label, help: Self.help[label] ?? label, labels: dimensions.map { MetricLabel($0, $1) })
    )
  }

  func makeRecorder(label: String, dimensions: [(String, String)], aggregate: Bool) -> any RecorderHandler {
    distribution(label, dimensions)
  }

  func makeTimer(label: String, dimensions: [(String, String)]) -> any TimerHandler {
    distribution(label, dimensions)
  }

  private func distribution(_ label: String, _ dimensions: [(String, String)]) -> Distribution {
    Distribution(
      registry.histogram(
        label, help: Self.help[label] ?? label, bounds: [0.01, 0.1, 1, 10],
        labels: dimensions.map { MetricLabel($0, $1) }))
  }

  // The instruments last as long as the process.
  func destroyCounter(_ handler: any CounterHandler) {}
  func destroyRecorder(_ handler: any RecorderHandler) {}
  func destroyTimer(_ handler: any TimerHandler) {}
}
