import Cluster
import Foundation
import Testing
import Timing

@testable import DockerEngine

@Suite("A container's identity and check")
struct IdentityTests {
  private let task = DesiredTask(
    id: TaskID(77), service: ServiceName(stack: "my_shop", service: "web.1"), slot: 2, node: "a", revision: 7,
    attempt: 0)

  @Test("the labels give the identity, also where the name is ambiguous")
  func labels() {
    var labels = Labels.container(
      TaskLaunch(task: task, template: TaskTemplate(image: "shop"), networks: [], cluster: "c"))
    #expect(Labels.identity(labels) == task.identity)
    labels[Labels.revision] = nil
    #expect(Labels.identity(labels) == TaskIdentity(service: task.service, slot: 2, revision: 0))
  }

  @Test("a start mark keeps the identity between the two words that released versions read")
  func mark() {
    let text = StartMark.text(for: task, container: "abc")
    #expect(text.hasPrefix("\(task.containerName) ") && text.hasSuffix(" abc"))
    let mark = StartMark(text)
    #expect(mark.name == task.containerName && mark.container == "abc" && mark.identity == task.identity)
  }

  @Test("the mark of a released version gives the service and slot by its name")
  func releasedMark() {
    let mark = StartMark("shop_web.v2.3.25 abc")
    #expect(mark.identity == nil && mark.container == "abc")
    #expect(
      mark.identityByName
        == TaskIdentity(service: ServiceName(stack: "shop", service: "web.v2"), slot: 3, revision: 0))
    #expect(StartMark("").identityByName.slot == 0)
  }

  @Test(
    "the check's time has Docker's defaults for missing values, and does not overflow",
    arguments: [
      ("{}", 180), (#"{"Interval": 0, "Timeout": 0, "Retries": 0}"#, 180),
      (#"{"Interval": 1000000000, "Timeout": 3000000000, "Retries": 2}"#, 8),
      (#"{"Interval": 5000000000}"#, 105),
      (#"{"Interval": 9000000000000000000, "Retries": 9000000000}"#, 365 * 86_400),
    ])
  func checkTime(text: String, seconds: Int) throws {
    let settings = try JSONDecoder().decode(ContainerDetails.CheckSettings.self, from: Data(text.utf8))
    #expect(settings.checkTime == .seconds(seconds))
  }

  @Test(
    "the check's command is built as the engine builds it",
    arguments: [
      (#"{"Healthcheck": {"Test": ["CMD", "ping", "x"]}, "Shell": ["bash", "-c"]}"#, ["ping", "x"]),
      (#"{"Healthcheck": {"Test": ["CMD-SHELL", "ping x"]}}"#, ["/bin/sh", "-c", "ping x"]),
      (
        #"{"Healthcheck": {"Test": ["CMD-SHELL", "ping"]}, "Shell": ["bash", "-c"]}"#, ["bash", "-c", "ping"]
      ),
      (#"{"Healthcheck": {"Test": ["NONE"]}}"#, [String]()),
    ])
  func checkCommand(text: String, command: [String]) throws {
    let config = try JSONDecoder().decode(ContainerDetails.Config.self, from: Data(text.utf8))
    #expect((config.checkCommand ?? []) == command)
  }
}
