import Testing

@testable import Cluster

@Suite("The limit on placeholders")
struct PlaceholderLimitTests {
  private let labels = [Setting("a", String(repeating: "x", count: 100_000))]

  private func stack(_ action: String = "{{.Service.Labels}}", times: Int) -> Stack {
    var template = template()
    template.environment = [Setting("A", String(repeating: action, count: times))]
    return Stack(name: "shop", services: [Service(name: "web", template: template, labels: labels)])
  }

  @Test("a service beyond it is refused, and nothing changes")
  func refused() {
    var replica = Replica()
    replica.accept(.raise(.current))
    #expect(
      replica.apply(.deploy(stack(times: 1_500)))
        == .refused(reason: "service web: its placeholders expand to more than 256 KiB"))
    #expect(replica.state.services.isEmpty)
    #expect(replica.apply(.deploy(stack(times: 2))) == .accepted)
  }

  @Test("an entry of an earlier level applies as before, without being expanded")
  func earlierLevel() {
    var replica = Replica()
    replica.accept(.raise(.fullStackFormat))
    // 10 GB.
    #expect(replica.apply(.deploy(stack(times: 100_000))) == .accepted)
    #expect(
      replica.apply(.deploy(stack("{{print .Service.Labels}}", times: 1)))
        == .refused(reason: "service web: cannot evaluate the placeholder {{print .Service.Labels}}"))
  }

  @Test("a task of such an entry gets its values whole, as far as a process can take them")
  func launch() {
    let task = DesiredTask(id: TaskID(1), service: shopWeb, slot: 1, node: "a", revision: 1, attempt: 0)
    func bytes(times: Int) -> Int {
      let template = stack("{{.Service.Labels.a}}", times: times).services[0].template
      return template.filled(for: task, on: described("a"), serviceLabels: labels).environment[0].value.utf8
        .count
    }
    #expect(bytes(times: 20) == 2_000_000)
    #expect(bytes(times: 1_500) < 3 << 20)
  }
}
