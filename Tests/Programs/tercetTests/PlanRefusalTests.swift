import Cluster
import FakeManager
import Foundation
import Manager
import TestTraits
import Testing

@Suite("The exit code of a plan", .timed(.clients))
struct PlanRefusalTests {
  @Test(
    "a plan exits with 1 if a deploy would be refused, and with 2 if it only needs --prune",
    arguments: [
      ("name: other\nservices: {web: {image: i, ports: ['8080:80']}}", 1, "The cluster would refuse this"),
      (
        "name: other\nservices: {web: {image: i, secrets: [s]}}\nsecrets: {s: {external: true}}", 1,
        "the external secret s does not exist"
      ),
      ("name: shop\nservices: {web: {image: i}}", 2, "- service worker"),
      ("name: shop\nservices: {web: {image: i}}", 2, "to remove it, pass --prune"),
    ])
  func exitCode(text: String, code: Int, words: String) async throws {
    try await Operator.withManager(await .withTwoStacks()) { ana async throws in
      let file = "\(ana.home)/stack.yml"
      try text.write(toFile: file, atomically: false, encoding: .utf8)
      let plan = try await ana.tercet("plan", file)
      #expect(plan.code == code && (plan.output + plan.errors).contains(words), "\(plan)")
      let json = try await ana.tercet("plan", file, "--json")
      #expect(json.code == code && json.output.contains(#""changes":"#), "\(json)")
    }
  }

  /// Writes the files into the operator's directory, and returns the path of `stack.yml`.
  private static func write(_ files: [String: String], in home: String) throws -> String {
    for (name, text) in files {
      try text.write(toFile: "\(home)/\(name)", atomically: false, encoding: .utf8)
    }
    return "\(home)/stack.yml"
  }

  @Test(
    "a plan foresees the refusals that depend on the size or the content of secrets",
    arguments: [false, true])
  func secrets(isSize: Bool) async throws {
    let names = isSize ? ["s", "t"] : ["s"]
    let driver = isSize ? "" : ", template_driver: golang"
    let text = """
      name: site
      services: {web: {image: i, secrets: [\(names.joined(separator: ", "))]}}
      secrets: {\(names.map { "\($0): {file: content\(driver)}" }.joined(separator: ", "))}
      """
    let content = isSize ? String(repeating: "x", count: 1 << 20) : #"{{ secret "other" }}"#
    let manager = await FakeManager.withTwoStacks()
    let large = SecretContent(Array(repeating: 1, count: 1 << 20))
    for number in 0..<31 {
      let other = SecretDefinition(SecretID(.secret, "other\(number)"), version: "1", content: large)
      manager.decide(.secret(.create(other, replaces: false)))
    }
    try await Operator.withManager(manager) { ana async throws in
      let file = try Self.write(["stack.yml": text, "content": content], in: ana.home)
      let plan = try await ana.tercet("plan", file)
      let words = isSize ? "limited to 32 MiB in all" : "cannot evaluate the action in line 1"
      #expect(plan.code == 1 && plan.output.contains(words), "\(plan.errors)\(plan.output.suffix(300))")
    }
  }

  @Test("a plan foresees that a deploy is too large for the log, with the contents that go with it")
  func entrySize() async throws {
    let manager = await FakeManager.withTwoStacks()
    manager.see { $0.maximumCommandBytes = 10_000 }
    let text = "name: site\nservices: {web: {image: i, configs: [c]}}\nconfigs: {c: {file: content}}"
    try await Operator.withManager(manager) { ana async throws in
      // The largest content is uploaded ahead.
      for (bytes, code) in [(5_000, 2), (10_000, 1), (600_000, 2)] {
        let file = try Self.write(
          ["stack.yml": text, "content": String(repeating: "x", count: bytes)], in: ana.home)
        let plan = try await ana.tercet("plan", file)
        #expect(
          plan.code == code && plan.output.contains("a deploy may have at most 10000") == (code == 1),
          "\(plan)")
      }
    }
  }

  @Test("the same file is a change while its update is paused, because a deploy begins that again")
  func pausedUpdate() async throws {
    let manager = await FakeManager.withTwoStacks()
    try await Operator.withManager(manager) { ana async throws in
      var file = ""
      for image in ["i:1", "i:2"] {
        file = try Self.write(["stack.yml": "name: site\nservices: {web: {image: '\(image)'}}"], in: ana.home)
        try #require(try await ana.tercet("deploy", file, "--detach").code == 0)
      }
      #expect(try await ana.tercet("plan", file).code == 0)
      let name = ServiceName(stack: "site", service: "web")
      let revision = try #require(await manager.view().state.services[name]?.revision)
      manager.decide(.rollout(name, revision: revision, .paused(reason: "it fails")))
      let plan = try await ana.tercet("plan", file)
      #expect(
        plan.code == 2 && plan.output.contains("~ service web\n    (its update begins again)"), "\(plan)")
    }
  }
}
