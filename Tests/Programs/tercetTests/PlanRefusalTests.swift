import FakeManager
import Foundation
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
}
