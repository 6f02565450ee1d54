import Cluster
import Testing

@Suite("The service and slot of a reported task")
struct TaskIdentityTests {
  private static let web = ServiceName(stack: "shop", service: "web")

  private func report(_ name: String) -> TaskReport {
    TaskReport(task: TaskID(7), name: name, phase: .serving)
  }

  @Test("the identity decides, whatever the container's name")
  func identity() {
    var report = report("shop_db.1.7")
    report.identity = TaskIdentity(service: Self.web, slot: 2, revision: 5)
    #expect(report.isOf(Self.web) && report.isOf(Self.web, slot: 2))
    #expect(!report.isOf(Self.web, slot: 1))
    #expect(!report.isOf(ServiceName(stack: "shop", service: "db")))
    #expect(!report.isOf(ServiceName(stack: "blog", service: "web")))
  }

  @Test("a released node's report is understood by its container's name")
  func released() {
    #expect(report("shop_web.12.7").isOf(Self.web) && report("shop_web.12.7").isOf(Self.web, slot: 12))
    #expect(!report("shop_web.12.7").isOf(Self.web, slot: 1))
    #expect(report("shop_web.1.2.7").isOf(ServiceName(stack: "shop", service: "web.1"), slot: 2))
  }

  @Test(
    "a name that only resembles the service's does not count",
    arguments: [
      "", "shop_web", "shop_web.7", "shop_web.x.7", "shop_web.1.8", "shop_web2.1.7", "shop_web.blue.1.7",
      "shop_web.1.2.7", "myshop_web.1.7",
    ])
  func otherNames(name: String) {
    #expect(!report(name).isOf(Self.web))
  }
}
