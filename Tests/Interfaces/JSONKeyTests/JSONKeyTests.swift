import ArgumentParser
import Cluster
import Foundation
import Repository
import Testing

/// JSON keys are property names and enumerated values are case names, so a rename would silently change the API.
/// `json-keys.txt` has a line for each type. Lines may gain names and types may be renamed; a released name stays.
@Suite("JSON keys and enumerated values")
struct JSONKeyTests {
  private static let file = Repository.url("Tests/Interfaces/JSONKeyTests/json-keys.txt")

  /// The names of each type, such as `"APIDocuments.ClusterStatus": ["leader", …]`.
  private static func compiled() throws -> [String: Set<String>] {
    let sources = Repository.url("Sources").path
    let modules = Set(
      try FileManager.default.subpathsOfDirectory(atPath: sources).compactMap {
        $0.split(separator: "/").dropFirst().first?.replacing("-", with: "_")
      }.map { String($0) })
    var names: [String: Set<String>] = [:]
    // Commands are Decodable too, but not from JSON.
    for found in Conformances.plainEnums() where !(found.enclosingStruct is any ParsableArguments.Type) {
      let fullName = String(reflecting: found.type)
      guard modules.contains(String(fullName.trimmingPrefix("(extension in ").prefix { !".)".contains($0) }))
      else { continue }
      // Private types have an address in their name, and types in extensions the extension's module.
      let name = fullName.replacing(#/\(unknown context at \$\w+\)\.|\(extension in \w+\):/#, with: "")
        .replacing(#/\.CodingKeys$/#, with: "")
      let members = try members(of: found)
      if !members.isEmpty { names[name, default: []].formUnion(members) }
    }
    return names
  }

  private static func members(of found: Conformances.PlainEnum) throws -> [String] {
    func keys(_ type: (some CodingKey).Type) -> [String] { found.cases(of: type).map(\.stringValue) }
    func values(_ type: (some Encodable).Type) throws -> [String] {
      try found.cases(of: type).map { String(decoding: try JSONEncoder().encode($0), as: UTF8.self) }
    }
    func names(_ type: (some OpenEnum).Type) throws -> [String] {
      try type.names.map { String(decoding: try JSONEncoder().encode($0.key), as: UTF8.self) }
    }
    if let type = found.type as? any OpenEnum.Type { return try names(type) }
    guard !found.hasPayload else { return [] }
    if let type = found.type as? any CodingKey.Type { return keys(type) }
    if let type = found.type as? any Encodable.Type { return try values(type) }
    return []
  }

  private static func pinned() throws -> [String: Set<String>] {
    let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
    return Dictionary(
      uniqueKeysWithValues: lines.map { line in
        let words = line.split(separator: " ").map(String.init)
        return (words[0], Set(words.dropFirst()))
      })
  }

  @Test("an open enumeration names each case once, and passes an unknown value on unchanged")
  func openEnums() throws {
    func check<Value: OpenEnum>(_ type: Value.Type, cases: Int) throws {
      #expect(Set(type.names.map(\.key)).count == cases, "\(type) has a case without a name")
      #expect(Set(type.names.map(\.value)).count == type.names.count && type.names.count == cases, "\(type)")
      for (value, name) in Array(type.names) + [(key: Value.unrecognized("later"), value: "later")] {
        let json = Data("\"\(name)\"".utf8)
        #expect(try JSONDecoder().decode(type, from: json) == value)
        #expect(try JSONEncoder().encode(value) == json)
      }
    }
    var count = 0
    for found in Conformances.plainEnums() {
      guard let type = found.type as? any OpenEnum.Type else { continue }
      try check(type, cases: found.caseCount)
      count += 1
    }
    #expect(count > 20)
  }

  @Test("no pinned key or value has been renamed or removed")
  func kept() throws {
    let compiled = try Self.compiled()
    let pinned = try Self.pinned()
    try #require(pinned["APIDocuments.ClusterStatus"]?.contains("problems") == true)
    for (type, names) in pinned.sorted(by: { $0.key < $1.key }) {
      let lost = names.subtracting(compiled[type] ?? []).sorted()
      #expect(lost.isEmpty, "\(type) has lost names; keep them with CodingKeys or a raw value")
    }
  }

  @Test("every key and value is pinned")
  func complete() throws {
    let pinned = try Self.pinned()
    let all = pinned.merging(try Self.compiled()) { $0.union($1) }
    if ProcessInfo.processInfo.environment["TERCET_PIN_JSON_KEYS"] == "yes" {
      try all.map { ([$0.key] + $0.value.sorted()).joined(separator: " ") + "\n" }.sorted().joined()
        .write(to: Self.file, atomically: true, encoding: .utf8)
    }
    let changed = all.keys.filter { all[$0] != pinned[$0] }.sorted()
    #expect(changed.isEmpty, "add the new names with: TERCET_PIN_JSON_KEYS=yes Tests/run --only JSONKeyTests")
  }
}
