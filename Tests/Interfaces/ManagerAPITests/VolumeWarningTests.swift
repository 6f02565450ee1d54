import APIDocuments
import Cluster
import FakeManager
import Manager
import ServerSupport
import TestTraits
import Testing

@Suite("Warnings of volumes that differ between nodes", .timed(.clients))
struct VolumeWarningTests {
  /// The services are separated by commas. Each has a number of replicas or `global`, and may have `reads`, `movable` and
  /// the only node that fits it.
  private static func warnings(_ layout: String, source: String = "shop_files", isDisposable: Bool = false)
    async -> Int
  {
    let forecast = await forecast(layout, source: source, isDisposable: isDisposable)
    #expect(forecast.refusal == nil)
    return forecast.volumeWarnings?.count ?? 0
  }

  private static func forecast(_ layout: String, source: String, isDisposable: Bool = false) async
    -> PlacementForecast
  {
    let services = layout.split(separator: ",").enumerated().map { number, text in
      let words = text.split(separator: " ").map(String.init)
      var mount = Mount(storageNamed: source)
      mount.target = "/data"
      mount.isReadOnly = words.contains("reads")
      var service = Service(
        name: "s\(number)", template: TaskTemplate(image: "web:1"),
        mode: Int(words[0]).map { .replicated($0) } ?? .global)
      service.template.mounts = [mount]
      if words.contains("movable") { service.labels = [Setting(Service.movableLabel, "true")] }
      service.placement.constraints = ["a", "b"].filter(words.contains).map {
        Constraint(attribute: .hostname, isEqual: true, value: $0)
      }
      return service
    }
    var stack = Stack(name: "shop", services: services)
    if isDisposable { stack.volumes = [VolumeSpecification(name: "files", source: source, backup: nil)] }
    let manager = FakeManager()
    manager.registerNodes()
    return ViewReader(await manager.view()).forecast(for: stack)
  }

  @Test(
    "replicas that would split a named volume are refused",
    arguments: [("2", "shop_files"), ("1, 2 reads", "shop_files"), ("2", "files-{{.Service.Name}}")])
  func refused(layout: String, source: String) async {
    #expect(
      await Self.forecast(layout, source: source).refusal?.contains("would see different files") == true)
  }

  @Test(
    "tasks that may be on several nodes get one warning",
    arguments: [
      "global", "1, global reads", "1 a, 1 b", "1 a, 1 b reads",
      "2 a, 2 b",
    ])
  func apart(layout: String) async {
    #expect(await Self.warnings(layout) == 1)
    #expect(await Self.warnings(layout, isDisposable: true) == 0)
  }

  @Test(
    "tasks that stay together, only read or share their storage get none",
    arguments: [
      "1", "1, 1 reads", "1, 1 b", "2 a", "2 a, 1 reads", "1 a, global a reads", "2 reads", "2 movable",
      "1 movable, 2 reads",
    ])
  func together(layout: String) async { #expect(await Self.warnings(layout) == 0) }

  @Test("a name for each slot, and a global service's host path, are meant to differ")
  func names() async {
    #expect(await Self.warnings("2", source: "files-{{.Task.Slot}}") == 0)
    #expect(await Self.warnings("1 a, 1 b", source: "files-{{.Service.Name}}") == 0)
    #expect(await Self.warnings("global", source: "/srv/files") == 0)
    #expect(await Self.warnings("2", source: "/srv/files") == 1)
  }
}
