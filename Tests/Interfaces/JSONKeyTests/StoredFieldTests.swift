import Foundation
import Repository
import Testing
import WireFormat

/// The compiler does not know that a description must name every stored property and every case. This compares the
/// program's own list of them with the descriptions' source, so a new type needs no entry here.
@Suite("Stored fields")
struct StoredFieldTests {
  /// Types without a description of their own, and the record that describes their members.
  private static let parts = [
    "Lineage": "Database", "History": "State", "RequestLedger.Answer": "RequestLedger.Entry",
    "Message.Body": "Message", "Revert": "Standing", "JoinToken.Purpose": "JoinToken",
    "VolumeRecord.Binding": "VolumeRecord", "DataPathStep": "StepResult",
    "DataPathReport.Fault": "DataPathReport",
    "Identity.LastReport": "Identity", "Admission.Acquaintance": "Admission",
    "DatabaseObservation.Primary": "DatabaseObservation",
    "DatabaseObservation.Follower": "DatabaseObservation",
  ]

  private static let withoutField: Set = [
    // Computed from other fields.
    "PurgeQueue.count", "PurgeQueue.byteCount", "Schedule.pattern", "ClusterNetwork.range",
    "DatabaseObservation.responsiveness",
    // The absence of every other case.
    "JoinToken.Purpose.worker", "VolumeRecord.Binding.unbound",
    // Only drivers are told it.
    "BackupSettings.stanza",
  ]

  @Test("every stored property and every case of a stored type has a field")
  func complete() throws {
    let descriptions = try Self.descriptions()
    var seen: Set<String> = []
    for (type, isEnumeration, members) in Conformances.members() {
      // The Raft library's example has a stored type, and is not among the sources.
      guard !String(reflecting: type).hasPrefix("RaftTests.") else { continue }
      let name = Self.name(of: type)
      guard type is any WireRecord.Type || Self.parts[name] != nil else { continue }
      seen.insert(name)
      let words = [name, Self.parts[name]].flatMap {
        descriptions[Self.key($0 ?? "", in: descriptions)] ?? []
      }
      let isPart = Self.parts[name] != nil
      // A property wrapper's storage has the property's name after an underscore.
      let missing = members.map { String($0.trimmingPrefix("_")) }.filter { member in
        let forms = isEnumeration ? ["case ." + member] : isPart ? [member, "." + member] : [member]
        return !forms.contains(where: words.contains) && !Self.withoutField.contains("\(name).\(member)")
      }
      #expect(missing.isEmpty, "\(name) does not describe \(missing)")
    }
    #expect(seen.count >= descriptions.count && seen.isSuperset(of: Self.parts.keys), "types were not found")
    #expect(seen.isSuperset(of: ["State", "Intent", "Report", "Message", "PeerMessage"]))
  }

  @Test("a name counts only in the code of a description")
  func reading() {
    let source = """
      extension Shape: WireRecord {
        static let blank = Self(width: 0, height: 0)

        mutating func describe(to coder: inout WireCoder) {
          // The height is missing.
          coder.field(1, &width, required: "a height")
          coder.field(2, entries: &corners, by: \\.name)
          coder.anyOf(&style) {
            $0.add(3, .plain)
            $0.add(4, Style.filled) { if case .filled(let dotted) = $0 { dotted } else { nil } }
          }
        }

        var area: Int { width * height }
      }

      extension Dot: WireRecord {
        mutating func describe(to coder: inout WireCoder) { coder.field(1, &radius) }
      }
      """
    let words = Self.descriptions(in: source)["Shape"] ?? []
    #expect(Self.descriptions(in: source)["Dot", default: []].contains("radius"))
    #expect(words.isSuperset(of: ["width", "corners", "case .plain", "case .filled"]))
    #expect(words.isDisjoint(with: ["height", "field", "entries", "name", "case .dotted", "case .name"]))
  }

  /// Without the module, and without the address in a private type's name.
  private static func name(of type: Any.Type) -> String {
    let name = String(reflecting: type)
      .replacing(#/\(unknown context at \$\w+\)\.|\(extension in \w+\):/#, with: "")
    return String(name.drop { $0 != "." }.dropFirst())
  }

  /// A nested type that conforms where it is declared is named there without its parent.
  private static func key(_ name: String, in descriptions: [String: Set<String>]) -> String {
    descriptions[name] != nil ? name : "nested " + (name.split(separator: ".").last ?? "")
  }

  private static func descriptions() throws -> [String: Set<String>] {
    let sources = Repository.url("Sources")
    var all: [String: Set<String>] = [:]
    for path in try FileManager.default.subpathsOfDirectory(atPath: sources.path)
    where path.hasSuffix(".swift") {
      let text = try String(contentsOf: sources.appending(path: path), encoding: .utf8)
      if text.contains("WireRecord") { all.merge(descriptions(in: text)) { $0.union($1) } }
    }
    return all
  }

  /// The names in each `describe(to:)`, by type: a property as `name`, a member of something else as `.name`, and
  /// a case that is matched or added as `case .name`. Labels do not count.
  private static func descriptions(in source: String) -> [String: Set<String>] {
    var found: [String: Set<String>] = [:]
    var type: String?
    var end: String?
    for line in source.split(separator: "\n") where type != nil || line.contains(": WireRecord") {
      let code = line.replacing(#/"[^"]*"/#, with: "").replacing(#///.*/#, with: "")
      if let match = code.firstMatch(of: #/^( *).*(?:extension|struct) ([\w.]+): WireRecord\b/#) {
        type = (match.1.isEmpty ? "" : "nested ") + match.2
      } else if let match = code.firstMatch(of: #/func describe\(to coder.*?\{(.*)\}/#) {
        if let type { found[type, default: []].formUnion(names(in: match.1)) }
        type = nil
      } else if code.contains("func describe(to coder") {
        end = code.prefix { $0 == " " } + "}"
      } else if code == end ?? "-" {
        type = nil
        end = nil
      } else if let type, end != nil {
        found[type, default: []].formUnion(names(in: code))
      }
    }
    return found
  }

  private static func names(in code: Substring) -> [String] {
    let names = code.replacing(#/\w+:|\bself\./#, with: "").matches(of: #/\.?\w+/#).map { String($0.0) }
    let cases = code.matches(of: #/(?:case |add\(\d+, |\), )(\.\w+)/#).map { "case \($0.1)" }
    return names + cases
  }
}
