import APIClient
import APIDocuments
import Cluster
import FakeManager
import Foundation
import Manager
import TestTraits
import Testing
import WireFormat

@Suite("The list of recent purges", .timeLimit(.minutes(2)), .timed(.clients))
struct PurgeLogTests {
  private static let deployer = Grant(.deployer, stacks: ["shop"])

  /// Two stacks with a purger each, and purges from every kind of sender.
  private static func manager(_ grant: Grant) -> FakeManager {
    let manager = FakeManager()
    manager.registerNodes()
    manager.decide(.access(.grant(operator: "ana", grant, key: nil)))
    manager.decide(.network(.enable(NetworkSettings())))
    manager.decide(.network(.activate(NetworkSettings())))
    for name in ["shop", "blog"] {
      let purger = Purger(
        service: ProvidedService(name: "purger"), cache: "varnish", port: 80, sites: ["\(name).example"])
      let varnish = Service(name: "varnish", template: TaskTemplate(image: "varnish:7"), mode: .replicated(1))
      #expect(
        manager.decide(.deploy(Stack(name: name, services: [varnish], purger: purger))).outcome == .accepted)
    }
    for name in ["shop", "blog"] {
      let request = ForwardedPurge(
        stack: name, host: nil, path: "/\(name)", headers: [Setting("x-token", "hunter2")])
      manager.decide(
        .purge([.key(name: "\(name)-key", soft: false), .request(request)]), origin: "purger/\(name)")
    }
    let pages = ["shop.example", "blog.example", "ana:hunter2@other.example"].map {
      Purge.address(host: $0, path: "/a")
    }
    manager.decide(.purge(pages + [.address(host: nil, path: "/b"), .everything]), origin: "door/a")
    manager.decide(.purge([.flush(stack: "missing")]), origin: "operator/ben")
    manager.decide(.purge([.flush(stack: "blog"), .key(name: "soft", soft: true)]), origin: "operator/ben")
    return manager
  }

  private static func lines(_ log: PurgeLog) -> [String] {
    log.records.map { record in
      let items = record.purges?.map { ([$0.kind, $0.value] + ($0.headers ?? [])).joined(separator: " ") }
      return "\(record.origin): \(items?.joined(separator: ", ") ?? record.summary ?? "")"
    }
  }

  @Test("an admin sees every accepted purge, without a login or a header's value")
  func admin() async throws {
    try await TestCluster().run(Self.manager(.admin)) { client, _ async throws in
      let log = try await client.purges(limit: 20)
      #expect(
        Self.lines(log) == [
          "purger/shop: key shop-key, request /shop x-token",
          "purger/blog: key blog-key, request /blog x-token",
          "door/a: url shop.example/a, url blog.example/a, url other.example/a, url /b, flush all",
          "operator/ben: flush blog, softKey soft",
        ])
      #expect(!JSON.text(log).contains("hunter2"))
      #expect(try await client.purges(limit: 1).records == Array(log.records.suffix(1)))
    }
  }

  @Test("a deployer sees only the purges of its stacks, also once the log has lost their entries")
  func ownStacks() async throws {
    let manager = Self.manager(Self.deployer)
    try await TestCluster().run(manager) { client, _ async throws in
      #expect(
        Self.lines(try await client.purges(limit: 2)) == [
          "purger/shop: key shop-key, request /shop x-token", "door/a: url shop.example/a",
        ])
      manager.compactLog()
      #expect(
        Self.lines(try await client.purges(limit: 20)) == [
          "purger/shop: purge 1 key and 1 request with headers"
        ])
    }
  }

  @Test("a viewer sees no purges")
  func viewer() async throws {
    try await OperatorServerTests.withOperator(Self.manager(Grant(.viewer))) { client async throws in
      for path in ["/v1/purges", "/v1/purges?follow=1"] {
        #expect(try await client.ask(path).text.contains("this needs a deployer or an admin"))
      }
    }
  }

  @Test("a follower gets its stacks' new purges, and is told when the history has dropped some")
  func following() async throws {
    let manager = Self.manager(Self.deployer)
    let start = await manager.view().state.appliedIndex
    for number in 0...History.purgeCapacity {
      manager.decide(.purge([.key(name: "\(number)", soft: false)]), origin: "purger/blog")
    }
    manager.decide(.purge([.key(name: "first", soft: false)]), origin: "purger/shop")
    try await TestCluster().run(manager) { client, _ async throws in
      var records = client.followPurges(after: start).makeAsyncIterator()
      let first = try #require(try await records.next())
      #expect(first.purges?.map(\.value) == ["first"] && first.followsGap == true)
      for name in ["blog", "shop"] {
        manager.decide(.purge([.key(name: name, soft: false)]), origin: "purger/\(name)")
      }
      let second = try #require(try await records.next())
      #expect(second.purges?.map(\.value) == ["shop"] && second.followsGap == nil)
    }
  }

  @Test("a worker tells the leader which purger got its purges", arguments: ["shop", nil])
  func worker(purger: String?) throws {
    let message = WorkerMessage.purge(.random(), [.everything], purger: purger)
    #expect(try WorkerMessage(decoding: message.encoded()) == message)
  }
}
