import APIDocuments
import Cluster
import FakeManager
import Foundation
import ServerSupport
import TestTraits
import Testing

@testable import tercet

@Suite("The lists of stacks and databases, and the status of one stack", .timed(.clients))
struct StackStatusTests {
  /// With the stack `blog`, whose service has no task.
  private static func scene() async -> FakeManager {
    let manager = await FakeManager.withTwoStacks()
    manager.decide(
      .deploy(Stack(name: "blog", services: [Service(name: "web", template: TaskTemplate(image: "blog:1"))])))
    return manager
  }

  private static func rows(_ text: String) -> [String] {
    text.split(separator: "\n").dropFirst().map { $0.split(separator: " ").joined(separator: " ") }
  }

  @Test("ls and db ls have a row for each stack and database")
  func lists() async throws {
    try await Operator.withManager(await Self.scene()) { ana async throws in
      let stacks = Self.rows(try await ana.tercet("ls").output)
      try #require(stacks.count == 3, "\(stacks)")
      #expect(stacks[0].hasPrefix("blog 1 0/1 0 - - ") && stacks[0].contains("service_down"))
      #expect(stacks[1].hasPrefix("data 0 0/0 0 plone -") && stacks[2] == "shop 2 3/3 0 - - -")
      let json = try await ana.tercet("ls", "--json").output
      #expect(json.contains(#""services":["shop/web","shop/worker"]"#), "\(json)")
      let databases = Self.rows(try await ana.tercet("db", "ls").output)
      #expect(databases.count == 1 && databases[0].hasPrefix("plone data 5432 a b "), "\(databases)")
      #expect(try await ana.tercet("db", "ls", "--json").output.contains(#""name":"plone""#))
    }
    try await Operator.withManager(FakeManager()) { ana async throws in
      #expect(try await ana.tercet("ls").output == "There are no stacks.\n")
      #expect(try await ana.tercet("db", "ls").output == "There are no databases.\n")
    }
  }

  @Test("a stack's status has nothing of other stacks")
  func oneStack() async throws {
    try await Operator.withManager(await Self.scene()) { ana async throws in
      let shop = try await ana.tercet("status", "shop")
      #expect(shop.code == 0 && shop.output.contains("shop/worker"), "\(shop)")
      for word in ["blog", "plone", "MANAGER"] { #expect(!shop.output.contains(word), "\(shop)") }
      let blog = try await ana.tercet("status", "blog", "--check", "--json")
      let status = try JSONDecoder().decode(ClusterStatus.self, from: Data(blog.output.utf8))
      #expect(blog.code == 6 && status.services.map(\.name) == ["blog/web"] && status.databases.isEmpty)
      let misspelled = try await ana.tercet("status", "blgo")
      #expect(misspelled.code == 1 && misspelled.errors.contains("did you mean blog?"))
    }
  }

  @Test("a stack's status keeps the nodes' problems, and the causes of its own")
  func problems() async throws {
    var status = ViewReader(await Self.scene().view()).status(measuredBy: [])
    let problems: [(Problem, cause: Int?)] = [
      (Problem(.serviceDegraded, "blog", subject: "blog/web"), nil),
      (Problem(.containerFailed, "blog's task", subject: "blog_web.1.x"), 0),
      (Problem(.databaseNotWritable, "plone", subject: "plone"), nil),
      (Problem(.serviceErrors, "shop", subject: "shop/web"), 2),
      (Problem(.nodeLost, "b", subject: "b"), nil), (Problem(.serviceDown, "down", subject: "blog/web"), 4),
    ]
    status.problemDetails = problems.map { ProblemDetail($0.0, cause: $0.cause, nextStep: "") }
    status.problems = problems.map(\.0.message.encoded)
    let shop = status.narrowed(toStack: "shop")
    #expect(shop.problems == ["plone", "shop", "b"])
    #expect(shop.problemDetails?.map(\.cause) == [nil, 0, nil])
  }
}
