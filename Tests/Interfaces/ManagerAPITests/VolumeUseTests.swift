import Cluster
import FakeManager
import Manager
import ServerSupport
import TestTraits
import Testing

@Suite("The uses of a volume", .timed(.clients))
struct VolumeUseTests {
  private static func stack(_ name: String = "shop", mounting sources: String..., reads: Bool = false)
    -> Stack
  {
    var service = Service(name: "web", template: TaskTemplate(image: "web:1"), mode: .replicated(1))
    service.template.mounts = sources.enumerated().map { number, source in
      var mount = Mount(storageNamed: source)
      mount.target = "/data\(number)"
      mount.isReadOnly = reads
      return mount
    }
    return Stack(name: name, services: [service])
  }

  private static func uses(after intents: Intent...) async -> VolumeUses {
    let manager = FakeManager()
    manager.registerNodes()
    for intent in intents { manager.decide(intent) }
    return VolumeUses(in: await manager.view().state)
  }

  @Test(
    "a name with placeholders uses the volumes of its slots, nodes and service, and no others",
    arguments: [
      ("shop_files", "shop_files", "shop_files2"), ("shop_{{.Task.Slot}}0", "shop_120", "shop_12"),
      ("shop_s-{{.Task.Slot}}", "shop_s-7", "shop_s-old"),
      ("{{.Node.Hostname}}_cache", "b_cache", "old_cache"),
      ("{{.Service.Name}}_data", "shop_web_data", "old_web_data"),
      ("/srv//files/", "/srv/files", "/srv/other"),
    ])
  func placeholders(source: String, used: String, unused: String) async {
    for reads in [false, true] {
      let uses = await Self.uses(after: .deploy(Self.stack(mounting: source, reads: reads)))
      #expect(uses.obstacle(toDeleting: used) == "it is used by shop/web")
      #expect(uses.obstacle(toDeleting: unused) == nil)
    }
  }

  @Test("the version that an update replaces still uses its volume")
  func update() async {
    let uses = await Self.uses(
      after: .deploy(Self.stack(mounting: "shop_old")), .deploy(Self.stack(mounting: "shop_new")))
    #expect(uses.obstacle(toDeleting: "shop_old") != nil)
  }

  @Test("the index of all volumes answers as the questions about one volume do")
  func index() async {
    let manager = FakeManager()
    manager.registerNodes()
    manager.decide(.deploy(Self.stack(mounting: "media", "/srv//files")))
    manager.decide(.deploy(Self.stack("blog", mounting: "media", reads: true)))
    manager.decide(.deploy(Self.stack("wiki", mounting: "wiki_pages")))
    let shop = ServiceName(stack: "shop", service: "web")
    let revision = await manager.view().state.services[shop]?.revision ?? 0
    manager.decide(
      .assign(remove: [], add: [Assignment(service: shop, slot: 1, node: "a", revision: revision)]))
    let state = await manager.view().state
    let index = VolumeIndex(state.storage)
    for source in ["media", "/srv/files", "wiki_pages", "unknown"] {
      #expect(index.users(of: source) == state.services.users(of: [source]))
      #expect(index.writers(of: source) == state.services.users(of: [source], writing: true))
      #expect(index.dataNodes(of: source) == state.storage.dataNodes(ofVolume: source))
    }
    #expect(index.dataNodes(of: "media") == ["a"])
    #expect(state.services.withCommonStorage == [shop, ServiceName(stack: "blog", service: "web")])
  }

  @Test("a removed stack owns the volumes with its prefix that it has mounted")
  func owners() async {
    let uses = await Self.uses(
      after: .deploy(Self.stack(mounting: "shop_files", "shop_old_files", "media", "shop_s-{{.Task.Slot}}")),
      .deploy(Self.stack("shop_old", mounting: "shop_old_files")), .remove(stack: "shop"))
    let names = ["shop_files", "shop_s-2", "shop_old_files", "media", "shop_other"]
    #expect(names.map { uses.owner(of: $0) } == ["shop", "shop", "shop_old", nil, nil])
    #expect(uses.owner(of: "media", createdBy: "shop") == "shop")
    #expect(names.map { uses.obstacle(toDeleting: $0) == nil } == [true, true, false, true, true])
  }
}
