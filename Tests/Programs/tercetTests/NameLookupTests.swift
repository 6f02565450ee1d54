import APIDocuments
import Cluster
import FakeManager
import Foundation
import TestTraits
import Testing

@testable import tercet

extension FakeManager {
  /// The stack `shop`, whose `web` and `worker` serve, and the stack `data` with the database `plone`.
  static func withTwoStacks() async -> FakeManager {
    let manager = withDatabase()
    var stack = webStack()
    stack.services.append(Service(name: "worker", template: TaskTemplate(image: "worker:1")))
    manager.decide(.deploy(stack))
    for service in stack.services { await manager.place(ServiceName(stack: "shop", service: service.name)) }
    await manager.reportTasks(.serving)
    for node in ["a", "b"] { manager.updateReport(of: node) { $0.caches[0].isReachable = true } }
    return manager
  }
}

extension Operator {
  /// - Parameter line: arguments without spaces in them.
  func run(_ line: String, variables: [String: String] = [:]) async throws -> CommandLineTool {
    try await CommandLineTool.run(
      line.components(separatedBy: " "), environment: variables.merging(["TERCET_HOME": home]) { $1 })
  }
}

@Suite("Names of stacks, services, databases and nodes", .timed(.clients))
struct NameLookupTests {
  @Test("ps lists the tasks of one service, also under Docker's name")
  func service() async throws {
    try await Operator.withManager(await .withTwoStacks()) { ana async throws in
      for name in ["shop/web", "shop_web"] {
        let ps = try await ana.tercet("ps", name)
        #expect(ps.code == 0 && ps.output.contains("shop/web.2") && !ps.output.contains("worker"), "\(ps)")
      }
      let json = try await ana.tercet("ps", "shop/worker", "--json").output
      let list = try JSONDecoder().decode(ServiceList.self, from: Data(json.utf8))
      #expect(list.services.map(\.name) == ["shop/worker"])
      #expect(try await ana.tercet("ps", "data").code == 0, "a stack may have only databases")
    }
  }

  @Test("a misspelled name is an error with a suggestion")
  func misspelled() async throws {
    let cases = [
      ("ps shpo", "shop"), ("ps shop/wbe", "shop/web"), ("ps shpo/web --json", "shop/web"),
      ("ps web", "shop/web"), ("top shpo", "shop"), ("job ls shpo", "shop"), ("logs shop/wbe", "shop/web"),
      ("exec shpo/web sh", "shop/web"), ("restart shop/wbe", "shop/web"), ("scale shop/wbe=1", "shop/web"),
      ("rollback --stack shpo", "shop"), ("remove shpo", "shop"), ("remove shpo --yes", "shop"),
      ("db status plome", "plone"), ("db promote plome", "plone"), ("node activate bb", "b"),
    ]
    try await Operator.withManager(await .withTwoStacks()) { ana async throws in
      for (line, name) in cases {
        let tool = try await ana.run(line)
        #expect(tool.code == 1 && tool.output.isEmpty, "\(line): \(tool)")
        #expect(tool.errors.hasSuffix("; did you mean \(name)?\n"), "\(line): \(tool)")
      }
    }
  }

  @Test("without a similar name, the error lists a few names, or the command that lists many")
  func unknown() {
    func message(among count: Int) -> String? {
      NameKind.database.failure(for: "other", among: (0..<count).map { "db\($0)" }).message
    }
    #expect(message(among: 0) == "there is no database other; the cluster has none")
    #expect(message(among: 2) == "there is no database other; the cluster has db0, db1")
    #expect(message(among: 11) == "there is no database other; see `tercet db ls`")
  }
}
