import Cluster
import Raft
import Synchronization
import TestTraits
import Testing
import WireFormat

/// Properties of every type's encoding.
@Suite("Encoding")
struct CodingTests {
  @Test("a value comes back as it was written", arguments: CodedType.all)
  func roundTrip(_ type: CodedType) throws {
    for seed in 0..<100 as Range<UInt64> {
      try expectRoundTrip(type.value(seed: seed, style: .any), seed)
    }
  }

  @Test("no field is forgotten: a value without any default comes back", arguments: CodedType.all)
  func everyField(_ type: CodedType) throws {
    for seed in 0..<40 as Range<UInt64> {
      let value = type.value(seed: seed, style: .full)
      #expect(defaults(in: value) == [], "the generator leaves fields at their default, seed \(seed)")
      try expectRoundTrip(value, seed)
    }
  }

  @Test("equal values give equal bytes", arguments: CodedType.all)
  func canonical(_ type: CodedType) throws {
    for seed in 0..<20 as Range<UInt64> {
      let value = type.value(seed: seed, style: .any)
      let twin = type.value(seed: seed, style: .any)
      #expect(value.encoded() == twin.encoded(), "seed \(seed)")
      #expect(try reread(value).encoded() == value.encoded(), "seed \(seed)")
    }
  }

  @Test("bytes that are cut off are refused or read, never a trap", .slow, arguments: CodedType.all)
  func truncation(_ type: CodedType) {
    for seed in 0..<4 as Range<UInt64> {
      let value = type.value(seed: seed, style: .full)
      let bytes = value.encoded()
      for count in 0..<min(bytes.count, 2_000) { expectTotal(value, Array(bytes[..<count])) }
    }
  }

  @Test("10,000 mutations of valid bytes are refused or read, never a trap", .slow, arguments: CodedType.all)
  func mutation(_ type: CodedType) {
    var generator = SplitMix64(seed: 1)
    for seed in 0..<50 as Range<UInt64> {
      let value = type.value(seed: seed, style: seed.isMultiple(of: 2) ? .any : .full)
      let bytes = value.encoded()
      for _ in 0..<200 { expectTotal(value, mutated(bytes, &generator)) }
    }
  }

  @Test(
    "a field that this version does not know is refused, but in what is not kept", arguments: CodedType.all)
  func unknownField(_ type: CodedType) throws {
    let value = type.value(seed: 7, style: .full)
    var writer = WireWriter()
    value.encode(into: &writer)
    writer.field(1_000, 1 as UInt64)
    if ["Report", "TaskReport", "CacheReport", "ImageReport", "DatabaseObservation"].contains(type.name) {
      #expect(try reread(value, writer.bytes).encoded() == value.encoded())
    } else {
      #expect(throws: WireError.self) { try reread(value, writer.bytes) }
    }
  }

  @Test(
    "the first pass reads a type's own bytes, and never disagrees with the second", arguments: CodedType.all)
  func passes(_ type: CodedType) throws {
    var generator = SplitMix64(seed: 2)
    for seed in 0..<8 as Range<UInt64> {
      let value = try #require(
        type.value(seed: seed, style: seed < 4 ? .any : .full) as? any WireRecord & Equatable)
      try expectEqualPasses(value, &generator)
    }
  }

  @Test("memos change neither the bytes of a report nor the result of reading any bytes")
  func memos() throws {
    var generator = SplitMix64(seed: 3)
    var written = Report.Memos()
    var read = Report.Memos()
    var report = Report.blank
    for seed in 0..<60 as Range<UInt64> {
      var random = RandomValues(seed: seed, style: seed.isMultiple(of: 4) ? .full : .any)
      let other = random.report()
      switch seed % 6 {
      case 0: report = other
      case 1: report.sequence = other.sequence
      case 2: report.tasks = Array(report.tasks.dropLast())
      case 3: report.databases += other.databases
      case 4:
        report.caches = []
        report.network = other.network
      default:
        report.description = other.description
        report.problems = other.problems
      }
      let bytes = WireCoder.encode { report.describe(to: &$0, memos: &written) }
      #expect(bytes == report.encoded(), "seed \(seed)")
      let cut = Array(bytes.prefix(.random(in: 0..<bytes.count, using: &generator)))
      for input in [bytes, bytes, mutated(bytes, &generator), bytes, cut, bytes] {
        var plain = Report.blank
        var remembered = Report.blank
        let isRead = WireCoder.readInOrder(input) { remembered.describe(to: &$0, memos: &read) }
        #expect(isRead == WireCoder.readInOrder(input) { plain.describe(to: &$0) }, "from \(input)")
        #expect(isRead || input != bytes, "seed \(seed)")
        if isRead { #expect(try remembered == Report(decoding: input), "from \(input)") }
      }
    }
  }

  @Test("an observation that is both overloaded and damaged is read as it would be written")
  func overloadedAndDamaged() throws {
    var seen = DatabaseObservation(database: "db", data: .absent, server: .stopped, epoch: 1)
    seen.health = .damaged
    // Of two fields with one number, the last counts.
    let overload = WireCoder.encode { _ = $0.value(6, DatabaseObservation.Health.overloaded.rawValue) }
    #expect(try DatabaseObservation(decoding: seen.encoded() + overload) == seen)
  }

  @Test("changing a report leaves its copies alone")
  func copies() throws {
    var random = RandomValues(seed: 1, style: .full)
    let report = random.report()
    let bytes = report.encoded()
    var copy = report
    copy.databases[0].epoch &+= 1
    #expect(copy != report && report.encoded() == bytes)
    copy.databases[0].epoch &-= 1
    #expect(Set([copy, report]).count == 1)
  }

  private func expectEqualPasses<Value: WireRecord & Equatable>(_ value: Value, _ generator: inout SplitMix64)
    throws
  {
    let bytes = value.encoded()
    let passes = Passes()
    #expect(try passes.read(bytes) == value)
    #expect(passes.count == 1)
    #expect(try Passes(failingFirst: true).read(bytes) == value)
    for _ in 0..<10 {
      let changed = mutated(bytes, &generator)
      let second: Value? = try? Passes(failingFirst: true).read(changed)
      #expect((try? Value(decoding: changed)) == second, "from \(changed)")
    }
  }

  private func expectRoundTrip(_ value: some Coded, _ seed: UInt64) throws {
    #expect(try reread(value) == value, "seed \(seed)")
  }

  /// Arbitrary bytes either throw, or decode to a value that survives a round trip.
  private func expectTotal<Value: Coded>(_ original: Value, _ bytes: [UInt8]) {
    guard let value = try? Value(decoding: bytes) else { return }
    #expect((try? Value(decoding: value.encoded())) == value, "from \(bytes)")
  }

  private func mutated(_ bytes: [UInt8], _ generator: inout SplitMix64) -> [UInt8] {
    var bytes = bytes
    for _ in 0...Int.random(in: 0..<3, using: &generator) {
      let position = Int.random(in: 0...bytes.count, using: &generator)
      let byte = UInt8.random(in: 0...255, using: &generator)
      switch Int.random(in: 0..<4, using: &generator) {
      case 0: bytes.insert(byte, at: position)
      case 1 where position < bytes.count: bytes.remove(at: position)
      case 2 where position < bytes.count: bytes[position] = byte
      case _ where position < bytes.count: bytes[position] ^= 1 << (byte & 7)
      default: bytes.append(byte)
      }
    }
    return bytes
  }
}

/// Reads a record, and counts the runs of its description.
private final class Passes: Sendable {
  @TaskLocal private static var current = Passes()

  private let failsFirst: Bool
  private let runs = Mutex(0)

  init(failingFirst: Bool = false) { failsFirst = failingFirst }

  var count: Int { runs.withLock { $0 } }

  func read<Value: WireRecord>(_ bytes: [UInt8]) throws -> Value {
    try Self.$current.withValue(self) { try Counted<Value>(decoding: bytes).value }
  }

  private struct Counted<Value: WireRecord>: WireRecord {
    static var blank: Self { Self(value: .blank) }

    var value: Value

    mutating func describe(to coder: inout WireCoder) {
      let passes = Passes.current
      passes.runs.withLock { $0 += 1 }
      if passes.failsFirst, passes.count == 1 { return coder.fail(.truncated) }
      value.describe(to: &coder)
    }
  }
}

private func reread<Value: Coded>(_ value: Value, _ bytes: [UInt8]? = nil) throws -> Value {
  try Value(decoding: bytes ?? value.encoded())
}

/// The paths of all fields in a value that are zero, false, empty or absent.
private func defaults(in value: Any, at path: String = "") -> [String] {
  let mirror = Mirror(reflecting: value)
  let isDefault: Bool =
    switch value {
    case let number as any FixedWidthInteger: number.nonzeroBitCount == 0
    case let text as String: text.isEmpty
    case let flag as Bool: !flag
    case let raw as any RawRepresentable<UInt64>: raw.rawValue == 0
    default:
      switch mirror.displayStyle {
      case .optional, .collection: mirror.children.isEmpty
      default: false
      }
    }
  // These details of a server and its data are encoded, and checked, as fields of `DatabaseObservation`.
  let details = ["isFenced", "standbySilence", "awaitsStandby", "hasLostSlot", "hasSlot"].map {
    ".primary." + $0
  }
  if (details + [".standby.isReplayPaused", ".present.role.standby.isUnpromoted"]).contains(path) {
    return []
  }
  // Only drivers are told the stanza; it is never encoded.
  if isDefault {
    return [".backup.some.stanza", ".repository.some.stanza"].contains(where: path.hasSuffix) ? [] : [path]
  }
  // A schedule is encoded as text and parsed again; `ScheduleTests` covers its parts.
  if value is String || value is Schedule { return [] }
  return mirror.children.flatMap { defaults(in: $0.value, at: "\(path).\($0.label ?? "_")") }
}
