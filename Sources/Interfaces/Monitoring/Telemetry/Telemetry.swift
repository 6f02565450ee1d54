package import Cluster
import InMemoryTracing
package import Logging
import MonitoringLabels
package import ServerSupport
import Support
import Synchronization
import Tracing

/// The OTLP export of one manager, and the redaction of everything that it sends out. It exists before the logger does.
package final class Telemetry: Sendable {
  private struct Queues {
    let collector: Receivers.Collector
    let logs: ExportQueue
    let metrics: ExportQueue
    let traces: ExportQueue
  }

  /// The secrets of one state.
  private struct Learned {
    var index: UInt64 = 0
    var secrets: KnownSecrets?
    var services = ServiceMap()
    /// Nil until it is needed: a deploy changes the services many times.
    var redactor: Redactor?
  }

  let receivers: Receivers
  let node: MonitoredNode
  let registry: MetricsRegistry
  let instruments: Instruments
  /// Nil without a collector.
  private let queues: Queues?
  private let resource: [UInt8]
  private let tracer = InMemoryTracer(
    idGenerator: .init(nextTraceID: { randomHex(bytes: 16) }, nextSpanID: { randomHex(bytes: 8) }),
    recordInjections: false, recordExtractions: false)
  private let redaction: Mutex<Learned>

  package init(_ receivers: Receivers, node: MonitoredNode, registry: MetricsRegistry) {
    let instruments = Instruments(registry)
    self.receivers = receivers
    self.node = node
    self.registry = registry
    self.instruments = instruments
    queues = receivers.collector.map {
      Queues(
        collector: $0, logs: ExportQueue(signal: "logs", maximumBytes: 8 << 20, instruments: instruments),
        metrics: ExportQueue(signal: "metrics", maximumBytes: 1 << 20, instruments: instruments),
        traces: ExportQueue(signal: "traces", maximumBytes: 1 << 20, instruments: instruments))
    }
    resource = OTLP.resource(
      [
        ("service.name", "tercetd"), ("service.version", Release.version),
        ("service.instance.id", "\(node.cluster)/\(node.name)"),
      ] + node.attributes)
    redaction = Mutex(Learned())
  }

  /// Masks the secrets of the newest state that was learned. The first use after a change reads all variables.
  var redactor: Redactor {
    let known = redaction.withLock { $0 }
    if let redactor = known.redactor { return redactor }
    // Not under the lock: the manager's loop takes it too.
    let redactor = makeRedactor(for: known)
    redaction.withLock { if $0.index == known.index { $0.redactor = redactor } }
    return redactor
  }

  /// Learns the secrets of a newer state.
  func learnSecrets(of state: State) {
    let known = redaction.withLock { $0 }
    guard known.index < state.appliedIndex, case let secrets = KnownSecrets(state), known.secrets != secrets
    else { return }
    var learned = Learned(index: state.appliedIndex, secrets: secrets, services: state.services)
    // With a collector every log line needs the redactor, and the manager's loop should not have to make it.
    if queues != nil { learned.redactor = makeRedactor(for: learned) }
    redaction.withLock { if $0.index <= learned.index { $0 = learned } }
  }

  private func makeRedactor(for learned: Learned) -> Redactor {
    let pushURLs = learned.services.values.flatMap {
      MonitoringLabels($0.specification.labels).checks.compactMap(\.pushURL)
    }
    return Redactor(receivers.secrets + pushURLs + (learned.secrets?.values() ?? []))
  }

  /// A `FailureText` for the daemon's log.
  package func disclose(_ text: String) -> String {
    text.utf8.contains(FailureText.leadingByte) ? FailureText(text).disclosed(maskedBy: redactor) : text
  }

  // MARK: Logs

  /// Forwards the manager's own log; nil without a collector.
  package func logHandler(level: Logger.Level) -> (any LogHandler)? {
    queues == nil ? nil : ForwardingHandler(telemetry: self, logLevel: level)
  }

  private struct ForwardingHandler: LogHandler {
    let telemetry: Telemetry
    var logLevel: Logger.Level
    var metadata: Logger.Metadata = [:]

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
      get { metadata[key] }
      set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
      let redactor = telemetry.redactor
      let all = metadata.merging(event.metadata ?? [:]) { $1 }
      let record = OTLP.logRecord(
        redactor.apply(to: telemetry.disclose("\(event.message)")), nanoseconds: wallClock() * 1_000_000,
        level: event.level,
        attributes: all.map { ($0.key, redactor.apply(to: telemetry.disclose("\($0.value)"))) })
      telemetry.add(logRecord: record, of: telemetry.resource)
    }
  }

  func add(logRecord: [UInt8], of resource: [UInt8]) { queues?.logs.add(logRecord, of: resource) }

  /// The attributes of a task's telemetry, for its logs and its own `OTEL_RESOURCE_ATTRIBUTES`.
  func attributes(of task: DesiredTask) -> [(String, String)] {
    [
      ("service.name", task.service.service), ("service.namespace", task.service.stack),
      ("service.instance.id", task.id.description), ("tercet.slot", String(task.slot)),
    ] + node.attributes
  }

  /// Gives a task with the label `tercet.otel=true` the `OTEL_*` variables that it does not set itself. The
  /// collector's headers are secrets, and are not among them.
  package func addingVariables(to launch: TaskLaunch) -> TaskLaunch {
    guard let collector = receivers.collector,
      launch.template.labels[MonitoringLabels.openTelemetry] == "true"
    else {
      return launch
    }
    let variables = [
      Setting("OTEL_EXPORTER_OTLP_ENDPOINT", collector.containerEndpoint ?? collector.endpoint),
      Setting("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf"),
      Setting(
        "OTEL_RESOURCE_ATTRIBUTES", attributes(of: launch.task).map { "\($0)=\($1)" }.joined(separator: ",")),
      Setting("OTEL_SERVICE_NAME", launch.task.service.service),
    ]
    var result = launch
    result.template.environment =
      (launch.template.environment + variables.filter { launch.template.environment[$0.name] == nil })
      .sorted()
    return result
  }

  // MARK: Traces and metrics

  func add(_ trace: Step) {
    record(trace, in: .topLevel, by: tracer)
    for span in tracer.popFinishedSpans() { queues?.traces.add(OTLP.span(span), of: resource) }
  }

  private func record(_ step: Step, in context: InstrumentationContext, by tracer: some Tracer) {
    func instant(_ milliseconds: Int64) -> DefaultTracerClock.Timestamp {
      .init(nanosecondsSinceEpoch: UInt64(clamping: milliseconds) &* 1_000_000)
    }
    let redactor = redactor
    let span = tracer.startSpan(FailureText(step.name).summary, context: context, at: instant(step.start))
    for (key, value) in step.attributes { span.attributes[key] = SpanAttribute.string(value) }
    if let error = step.error {
      span.setStatus(SpanStatus(code: .error, message: redactor.apply(to: FailureText(error).summary)))
    }
    for child in step.steps { record(child, in: span.context, by: tracer) }
    span.end(at: instant(max(step.start, step.end ?? step.start)))
  }

  /// Exports until the task is cancelled.
  func run(gateway: any ManagerGateway, sender: HTTPSender, logger: Logger) async {
    guard let queues else { return }
    await withDiscardingTaskGroup { group in
      for queue in [queues.logs, queues.metrics, queues.traces] {
        group.addTask { await queue.run(to: queues.collector, by: sender, logger: logger) }
      }
      let start = UInt64(clamping: wallClock()) * 1_000_000
      while await pause(for: .seconds(queues.collector.metricsIntervalSeconds)) {
        let text = await PrometheusText(scraping: gateway, registry: registry, version: Release.version)
        let now = UInt64(clamping: wallClock()) * 1_000_000
        for family in text.families where !family.samples.isEmpty {
          let points = family.samples.count { family.type != .histogram || $0.suffix == "_count" }
          queues.metrics.add(OTLP.metric(family, start: start, now: now), of: resource, count: points)
        }
      }
    }
  }

  /// Gives the collector a second to take the last logs and traces.
  func flush(by sender: HTTPSender) async {
    guard let queues else { return }
    try? await withDeadline(.seconds(1)) {
      for queue in [queues.traces, queues.logs] { await queue.flush(to: queues.collector, by: sender) }
    }
  }
}

extension MonitoredNode {
  fileprivate var attributes: [(String, String)] {
    [("tercet.cluster", cluster), ("host.name", name), ("cloud.availability_zone", zone)]
  }
}
