import APIDocuments
import Cluster
import DockerEngine
import Foundation
import Testing

@testable import LoadBalancer
@testable import Monitoring

@Suite("Records of failed requests")
final class FailedRequestTests {
  private let directory = FileManager.default.temporaryDirectory.appending(path: "requests-\(UUID())").path
  private let web = ServiceName(stack: "shop", service: "web")

  deinit { try? FileManager.default.removeItem(atPath: directory) }

  private func failure(_ state: String, route: String = "web", path: String = "2F") throws -> RequestFailure {
    let line =
      "<131>1 2026-01-05T14:30:00Z - haproxy 1 - tercet:failure port:\(route)/http/1 tercet:router "
      + "port:\(route):local:http 7_80 \(state) 3 502 474554 - \(path) 155\n"
    return try #require(RequestFailure(line: Array(line.utf8)[...]))
  }

  private func requests(_ times: Range<Int64>) -> [FailedRequest] {
    times.map { FailedRequest(wallClockMilliseconds: $0, node: "a", cause: .noTask, message: "no task") }
  }

  private func times(_ query: FailedRequestPage.Query, in store: FailedRequestStore) async throws -> [Int64] {
    try await store.page(of: web, query).requests.map(\.wallClockMilliseconds)
  }

  @Test("a path is printable, and has no parameters")
  func paths() throws {
    let failure = try failure("SH", path: "2F1B20C3A40A3B69643D31")
    #expect([failure.method, failure.host, failure.path] == ["GET", "", "/%1B%20%C3%A4%0A"])
  }

  @Test("a request is slow by the wait for its response's header, and a failure stays a failure")
  func slowness() {
    func parse(status: Int, ending: String, backend: String = "port:web:local:http") -> RequestFailure? {
      let line =
        "<131>1 2026-01-05T14:30:00Z - haproxy 1 - tercet:failure port:web/http/1 tercet:router "
        + "\(backend) 7_80 -- 60000 \(status) 474554 - 2F \(ending)\n"
      return RequestFailure(line: Array(line.utf8)[...])
    }
    let slow = parse(status: 200, ending: "wait=3000 155")
    #expect(slow?.cause == .slow)
    #expect(slow?.durationMilliseconds == 3_000)
    #expect(parse(status: 500, ending: "wait=3000 155")?.cause == .errorResponse)
    // A download, a stream, a line of version 0.6.0 with its byte count, and a request that a peer records.
    for ending in ["wait=20 155", "wait=- 155", "5000 "] {
      #expect(parse(status: 200, ending: ending) == nil)
    }
    #expect(parse(status: 200, ending: "wait=3000 155", backend: "tercet:forward:b:http") == nil)
  }

  @Test("a flood is counted, and hides no other cause or service")
  func flood() throws {
    var sampler = FailureSampler()
    let now = ContinuousClock.now
    let all =
      try Array(repeating: failure("--"), count: 1_000) + [failure("SH"), failure("--", route: "blog")]
    for (time, failure) in all.enumerated() {
      sampler.add(failure, wallClockMilliseconds: Int64(time), at: now)
    }
    let samples = sampler.take()
    #expect(samples.count == 103)
    #expect(samples.suffix(3).map(\.omitted) == [899, 0, 0])
    #expect(sampler.take().isEmpty)
  }

  @Test("pages have each record once, after a restart")
  func pages() async throws {
    var store = FailedRequestStore(directory: directory, secret: "secret")
    let ranges: [Range<Int64>] = [0..<5, 5..<2_000, 2_000..<2_001, 2_001..<2_003]
    for range in ranges { try await store.append(requests(range), to: web) }
    store = FailedRequestStore(directory: directory, secret: "secret")
    let first = try await store.page(of: web, .init())
    #expect(first.hasMore && first.requests == requests(0..<2_000))
    #expect(try await times(.init(from: first.next), in: store) == [2_000, 2_001, 2_002])
    #expect(try await times(.init(tail: 4), in: store) == [1_999, 2_000, 2_001, 2_002])
    #expect(try await times(.init(sinceMilliseconds: 2_002), in: store) == [2_002])
    let end = try await store.page(of: web, .init(tail: 0)).next
    try await store.append(requests(3_000..<3_001), to: web)
    #expect(try await times(.init(tail: 0, from: end), in: store) == [3_000])
  }

  @Test("the service with the most records gives way, and a removed stack leaves none")
  func budget() async throws {
    let store = FailedRequestStore(directory: directory, secret: "secret", maximumBytes: 80 << 10)
    try await store.append(requests(0..<1), to: web)
    for _ in 1...5 {
      try await store.append(requests(1..<201), to: ServiceName(stack: "shop", service: "api"))
    }
    #expect(try await times(.init(), in: store) == [0])
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory).count == 3)
    await store.removeServices(besides: KeptLogs([ServiceName(stack: "shop", service: "renamed")]))
    #expect(try await times(.init(), in: store) == [0])
    await store.removeServices(besides: KeptLogs([]))
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory).isEmpty)
  }
}
