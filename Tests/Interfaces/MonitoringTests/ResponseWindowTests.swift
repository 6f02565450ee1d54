import APIDocuments
import Cluster
import Monitoring
import MonitoringLabels
import Testing

@Suite("Watching a service's responses")
struct ResponseWindowTests {
  private static let backend = ServiceName(stack: "shop", service: "cms")

  private var window = ResponseWindow()

  private func errors(at now: Int64) -> UInt64? { window.responses(of: "shop/web", at: now)?.errors }

  @Test("rare errors add up over a minute, and expire")
  mutating func rare() {
    for step: Int64 in 0..<5 { window.add(count: 1, errors: 1, revisions: [1], at: step * 10_000) }
    #expect(errors(at: 40_000) == 5 && errors(at: 61_000) == nil)
  }

  @Test("a burst of errors ends with the next good response")
  mutating func burst() {
    window.add(count: 900, errors: 900, revisions: [1], at: 0)
    window.add(count: 1, errors: 0, revisions: [1], at: 10_000)
    #expect(errors(at: 10_000) == 0)
  }

  @Test("a new version starts without errors")
  mutating func newVersion() {
    window.add(count: 9, errors: 9, revisions: [1], at: 0)
    window.add(count: 9, errors: 8, revisions: [2], at: 5_000)
    #expect(errors(at: 5_000) == nil)
  }

  @Test(
    "errors from before a version of another service was ready do not count",
    arguments: [nil, 1, 3] as [UInt64?])
  mutating func backendBecomesReady(former: UInt64?) {
    let before = former.map { [Self.backend: $0] } ?? [:]
    window.add(count: 30, errors: 30, revisions: [1], ready: before, at: 0)
    #expect(errors(at: 0) == 30)
    window.add(count: 6, errors: 5, revisions: [1], ready: [Self.backend: 2], at: 2_000)
    #expect(errors(at: 2_000) == nil)
    window.add(count: 9, errors: 8, revisions: [1], ready: [Self.backend: 2], at: 4_000)
    #expect(errors(at: 4_000) == 8, "later errors count")
  }

  @Test("another service that keeps crashing does not hide errors")
  mutating func crashingSibling() {
    for step: Int64 in 0..<6 {
      let ready: [ServiceName: UInt64] = step.isMultiple(of: 2) ? [:] : [Self.backend: 2]
      window.add(count: 5, errors: 5, revisions: [1], ready: ready, at: step * 1_000)
    }
    #expect(errors(at: 5_000) == 20)
  }

  @Test("a label chooses the path that is requested, or none")
  func label() {
    func read(_ value: String) -> MonitoringLabels {
      MonitoringLabels([Setting("tercet.uptime.routes", value)])
    }
    #expect(MonitoringLabels([]).routePath == "/")
    #expect(read("/health").routePath == "/health" && read("none").routePath == nil)
    for value in ["", "health", "@other.test/", "/a b", "/a\r\nb", "/?token=1"] {
      #expect(read(value).errors.count == 1 && read(value).routePath == "/", "\(value)")
    }
  }
}
