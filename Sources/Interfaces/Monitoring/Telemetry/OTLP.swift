import InMemoryTracing
import Logging
import ServerSupport
import Tracing

/// OTLP's items. The field numbers are those of opentelemetry-proto 1.x.
enum OTLP {
  static func resource(_ attributes: [(String, String)]) -> [UInt8] {
    Protobuf { $0.attributes(1, attributes) }.bytes
  }

  static func logRecord(
    _ text: String, nanoseconds: Int64, level: Logger.Level?, attributes: [(String, String)]
  )
    -> [UInt8]
  {
    Protobuf { record in
      record.fixed64(1, UInt64(clamping: nanoseconds))
      if let level {
        record.varint(2, severity(of: level))
        record.string(3, level.rawValue.uppercased())
      }
      record.message(5) { $0.string(1, text) }
      record.attributes(6, attributes)
    }.bytes
  }

  private static func severity(of level: Logger.Level) -> UInt64 {
    switch level {
    case .trace: 1
    case .debug: 5
    case .info: 9
    case .notice: 10
    case .warning: 13
    case .error: 17
    case .critical: 21
    }
  }

  /// Its IDs are hexadecimal.
  static func span(_ span: FinishedInMemorySpan) -> [UInt8] {
    func bytes(_ hex: String) -> [UInt8] {
      let digits = hex.compactMap(\.hexDigitValue)
      return stride(from: 1, to: digits.count, by: 2).map { UInt8(digits[$0 - 1] << 4 | digits[$0]) }
    }
    var attributes: [(String, String)] = []
    // SpanAttributes is no sequence.
    // swift-format-ignore: ReplaceForEachWithForLoop
    span.attributes.forEach { key, value in
      if case .string(let text) = value { attributes.append((key, text)) }
    }
    return Protobuf { message in
      message.data(1, bytes(span.traceID))
      message.data(2, bytes(span.spanID))
      if let parent = span.parentSpanID { message.data(4, bytes(parent)) }
      message.string(5, span.operationName)
      // SPAN_KIND_INTERNAL
      message.varint(6, 1)
      message.fixed64(7, span.startInstant.nanosecondsSinceEpoch)
      message.fixed64(8, span.endInstant.nanosecondsSinceEpoch)
      message.attributes(9, attributes.sorted { $0.0 < $1.0 })
      guard let status = span.status, status.code == .error else { return }
      message.message(15) {
        $0.string(2, status.message ?? "")
        $0.varint(3, 2)
      }
    }.bytes
  }

  /// Counters and histograms are cumulative since `start`. Both times are nanoseconds since 1970.
  static func metric(_ family: MetricFamily, start: UInt64, now: UInt64) -> [UInt8] {
    Protobuf { metric in
      metric.string(1, family.name)
      metric.string(2, family.help)
      let field = family.type == .gauge ? 5 : family.type == .counter ? 7 : 9
      metric.message(field) { data in
        if family.type == .histogram {
          writeHistograms(family.samples, start: start, now: now, to: &data)
        } else {
          for sample in family.samples {
            data.message(1) { point in
              if family.type == .counter { point.fixed64(2, start) }
              point.fixed64(3, now)
              point.double(4, sample.value)
              point.attributes(7, sample.labels.map { ($0.name, $0.value) })
            }
          }
        }
        // AGGREGATION_TEMPORALITY_CUMULATIVE, and is_monotonic.
        if family.type != .gauge { data.varint(2, 2) }
        if family.type == .counter { data.varint(3, 1) }
      }
    }.bytes
  }

  /// Each series has cumulative buckets, then its sum, then its count. OTLP counts each bucket by itself.
  private static func writeHistograms(
    _ samples: [MetricFamily.Sample], start: UInt64, now: UInt64, to data: inout Protobuf
  ) {
    var buckets = [MetricFamily.Sample]()
    var sum = 0.0
    for sample in samples {
      if sample.suffix == "_bucket" { buckets.append(sample) }
      if sample.suffix == "_sum" { sum = sample.value }
      guard sample.suffix == "_count" else { continue }
      data.message(1) { point in
        point.fixed64(2, start)
        point.fixed64(3, now)
        point.fixed64(4, UInt64(sample.value))
        point.double(5, sum)
        for (bucket, below) in zip(buckets, [0] + buckets.map(\.value)) {
          point.fixed64(6, UInt64(bucket.value - below))
        }
        for bucket in buckets.dropLast() {
          point.double(7, bucket.labels.last.flatMap { Double($0.value) } ?? 0)
        }
        point.attributes(9, sample.labels.map { ($0.name, $0.value) })
      }
      buckets = []
    }
  }
}
