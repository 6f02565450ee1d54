import Cluster
import Foundation
import Manager
import Repository
import Testing

@testable import SwarmAPI

@Suite("Each field of Docker's API is honoured, refused by name, or listed as without effect")
struct FieldTests {
  private struct Row {
    let treatment: Substring
    let path: String
    let value: String

    /// Without the places in lists.
    var name: String { path.replacing(#/\[\d?\]/#, with: "") }
  }

  private var scene = Scene()

  init() throws {
    for collection in ["secrets", "configs"] {
      for name in ["one", "two"] {
        try scene.send("POST", "/\(collection)/create", #"{"Name":"\#(name)","Data":"cwo="}"#)
      }
    }
  }

  private func rows(of fields: DockerFields) -> [Row] {
    fields.table.split(separator: "\n").map { line in
      let parts = line.split(separator: " ", maxSplits: 2)
      return Row(treatment: parts[0], path: String(parts[1]), value: String(parts[2]))
    }
  }

  /// The document with a value at a path, and with the objects and lists on the way.
  private func setting(_ value: JSON, at path: ArraySlice<Substring>, in document: JSON?) -> JSON {
    guard let step = path.first else { return value }
    var result = document ?? JSON([:])
    let key = String(step.prefix { $0 != "[" })
    guard key != step else {
      result[key] = setting(value, at: path.dropFirst(), in: result[key])
      return result
    }
    let place = Int(step.dropFirst(key.count + 1).dropLast()) ?? 0
    var items = result[key]?.items ?? [JSON([:])]
    items[place] = setting(value, at: path.dropFirst(), in: items[place])
    result[key] = .array(items)
    return result
  }

  /// What the cluster is told to do, without the document.
  private func change(_ fields: DockerFields, _ body: JSON, updates: Bool = false) throws -> Edit? {
    func stripped(_ write: Write) -> Edit? {
      var edit = write.edit
      edit?.document = nil
      return edit
    }
    var scene = self.scene
    var collection = fields.description
    guard updates || collection == "nodes" else {
      return stripped(try scene.write("POST", "/\(collection)/create", body.source))
    }
    if updates { try scene.send("POST", "/services/create", fields.example) }
    collection += updates ? "/svc" : "/a"
    let version = try scene.read("/\(collection)").values("Version/Index")[0]
    return stripped(try scene.write("POST", "/\(collection)/update?version=\(version)", body.source))
  }

  @Test("as the table says", arguments: DockerFields.all)
  func treatment(fields: DockerFields) throws {
    let manual = try String(contentsOf: Repository.url("deploy/docs/swarm-api.md"), encoding: .utf8)
    let listed = manual.components(separatedBy: "\n## ").first { $0.hasPrefix("Fields without effect") } ?? ""
    for row in rows(of: fields) {
      let steps = row.path.split(separator: ".")[...]
      // An object has defaults of its own, so the value is compared with an empty one in the same object.
      let plain = setting(.null, at: steps, in: try JSON.parse(fields.example))
      let body = setting(try JSON.parse(row.value), at: steps, in: plain)
      let updates = row.name == "TaskTemplate.ForceUpdate"
      if row.treatment == "-" {
        let error = #expect(throws: APIError.self, "\(row.path)") { try change(fields, body) }
        #expect(
          error?.message.replacing(#/\[\d\]/#, with: "").hasPrefix(row.name + ": ") == true, "\(row.path)")
        continue
      }
      let result = try #require(try change(fields, body, updates: updates))
      let others = [try JSON.parse(fields.example), plain].map { try? change(fields, $0, updates: updates) }
      if row.treatment == "+" {
        #expect(!others.contains(result), "\(row.path) has no effect")
      } else {
        #expect(others[0] == result, "\(row.path) has an effect")
        let short = row.name.replacing("TaskTemplate.", with: "").replacing("ContainerSpec.", with: "")
        #expect(listed.contains("`\(short)`"), "the manual does not list \(short)")
      }
    }
  }

  @Test("the table has every field that the schemas know", arguments: DockerFields.all)
  func complete(fields: DockerFields) {
    let names = rows(of: fields).map(\.name)
    func missing(_ schema: Schema, at path: String) -> [String] {
      guard !names.contains(path) else { return [] }
      switch schema {
      case .list(let element): return missing(element, at: path)
      case .object(let members) where !members.isEmpty:
        return members.flatMap { missing($0.schema, at: path.isEmpty ? $0.name : "\(path).\($0.name)") }
      default: return [path]
      }
    }
    let schemas: [String: Schema] = ["services": .service, "networks": .network, "nodes": .node]
    // The earlier place of `TaskTemplate.Networks`: see `ReadBackTests.normalized`.
    let absent = missing(schemas[fields.description] ?? .secret, at: "").filter { !$0.hasPrefix("Networks.") }
    #expect(absent == [])
  }

  @Test("a field of a later API is refused by name wherever it is", arguments: DockerFields.all)
  func unknown(fields: DockerFields) throws {
    for parent in Set(rows(of: fields).map { Array($0.path.split(separator: ".").dropLast()) }) {
      let body = setting(.integer(1), at: (parent + ["Future"])[...], in: try JSON.parse(fields.example))
      let error = #expect(throws: APIError.self) { try change(fields, body) }
      #expect(error?.message.contains("Future: Tercet does not support") == true, "\(parent)")
    }
  }
}
