import Cluster
import Manager
import TestTraits
import Testing

@testable import SwarmAPI

@Suite("A client reads what it wrote")
struct ReadBackTests {
  private var scene = Scene()
  private var ids: [String: String] = [:]

  init() throws {
    for name in ["n0", "n1"] {
      try scene.send("POST", "/networks/create", #"{"Name":"\#(name)","Driver":"overlay"}"#)
      ids[name] = try scene.read("/networks/\(name)")["Id"]?.text
    }
    for (collection, name) in [("secrets", "key"), ("configs", "page")] {
      try scene.send("POST", "/\(collection)/create", #"{"Name":"\#(name)","Data":"cwo="}"#)
      ids[name] = try scene.read("/\(collection)/\(name)")["ID"]?.text
    }
  }

  @Test(
    "random specifications read back equal, then as `PreviousSpec`, and a reader sees no secret of them",
    .slow,
    arguments: 1...10 as ClosedRange<UInt64>)
  func random(seed: UInt64) throws {
    var scene = self.scene
    var random = RandomSpecification(seed: seed, ids: ids)
    var written = [random.service(named: "svc")]
    var version = Int64(0)
    var models = [Service]()
    func check(_ outcome: Outcome) throws {
      #expect(!outcome.isRefused, "\(outcome)")
      let document = try scene.read("/services/svc")
      #expect(document["Spec"] == written.last && document["PreviousSpec"] == written.dropLast().last)
      let next = try #require(document["Version"]?["Index"]?.whole)
      #expect(next > version)
      version = next
      models.append(try scene.service("docker-services/svc"))
      for target in ["/services", "/services/svc?insertDefaults=true", "/tasks"] {
        #expect(try !scene.get(target).source.contains("hunter2"))
      }
    }
    let created = try scene.send("POST", "/services/create", written[0].source)
    let name = ServiceName(stack: ServiceName.standaloneStack, service: "svc")
    if !scene.view.state.isJob(name) {
      let task = Assignment(service: name, slot: 1, node: "a", revision: scene.view.state.appliedIndex)
      scene.apply(.assign(remove: [], add: [task]))
    }
    try check(created)
    for _ in 1...2 {
      let next = random.service(named: "svc")
      written.append(next)
      let outcome = try scene.update("/services/svc") { _ in next.source }
      try check(outcome)
    }
    written.append(written[1])
    let outcome = try scene.update("/services/svc", query: "&rollback=previous")
    try check(outcome)
    #expect(models[3] == models[1])
  }

  @Test(
    "after any updates, a service runs as if its last specification had created it", .slow,
    arguments: 1...10 as ClosedRange<UInt64>)
  func history(seed: UInt64) throws {
    var updated = scene
    var created = scene
    var random = RandomSpecification(seed: seed, ids: ids)
    let first = random.service(named: "svc")
    let last = random.service(named: "svc")
    try updated.send("POST", "/services/create", first.source)
    try updated.update("/services/svc") { _ in last.source }
    try created.send("POST", "/services/create", last.source)
    func comparable(_ scene: Scene) throws -> Service {
      var service = try scene.service("docker-services/svc")
      // An update keeps a pin, an assigned port, and the order of lists that have the same elements.
      service.template.image = ImageName(service.template.image).canonical
      service.template.imagePin = nil
      service.template.ports.sort { $0.target < $1.target }
      service.template.mounts.sort { $0.target < $1.target }
      service.template.networks.sort()
      service.template.addedCapabilities.sort()
      service.template.droppedCapabilities.sort()
      service.template.extraHosts.sort()
      // An update of the number is a manual scale.
      service.replicaOrigin = nil
      return service
    }
    var expected = try comparable(created)
    // A change to `stop-first` is the user's choice, where a new service may have it as the client's default.
    expected.update.isStopFirstWritten =
      [first, last].flatMap { $0.values("UpdateConfig/Order") } == ["start-first", "stop-first"]
    #expect(try comparable(updated) == expected)
  }

  @Test("both hold for more seeds", .long, arguments: 11...40 as ClosedRange<UInt64>)
  func moreSeeds(seed: UInt64) throws {
    try random(seed: seed)
    try history(seed: seed)
  }

  @Test("a request gets Docker's spelling and the values that Swarm adds, and nothing else")
  mutating func normalized() throws {
    let body = """
      {"name":"svc","labels":null,"networks":[{"target":"n0"}],"endpointspec":{"ports":[{"targetport":80}]},
      "tasktemplate":{"containerspec":{"image":"web","env":[],"tty":false,"capabilityadd":["CAP_CHOWN"]}}}
      """
    let expected = """
      {"Name":"svc","Labels":{},"Mode":{"Replicated":{"Replicas":1}},
      "EndpointSpec":{"Mode":"vip","Ports":[{"Protocol":"tcp","TargetPort":80,"PublishMode":"ingress"}]},
      "TaskTemplate":{"ContainerSpec":{"Image":"web","Isolation":"default","CapabilityAdd":["CAP_CHOWN"]},
      "Networks":[{"Target":"\(ids["n0"] ?? "")"}],"ForceUpdate":0,"Runtime":"container"}}
      """
    try scene.send("POST", "/services/create", body)
    let document = try scene.read("/services/svc")
    #expect(try document["Spec"] == JSON.parse(expected))
    #expect(document.values("Endpoint/Ports/PublishedPort") == ["30000"])
    let defaults = try scene.read("/services/svc?insertDefaults=true")
    #expect(defaults.values("Spec/UpdateConfig/Monitor") == ["5000000000"])
  }

  @Test("the changes of `tercet` show, and the rest stays as it was written")
  mutating func changedByTercet() throws {
    let body = """
      {"Name":"t_web","Labels":{"com.docker.stack.namespace":"t"},"TaskTemplate":{"ContainerSpec":{"Image":"web:1",
      "Env":["B=2","A=1"],"Secrets":[{"File":{"Name":"key"},"SecretName":"key"}]}}}
      """
    let name = ServiceName(stack: "t", service: "web")
    try scene.send("POST", "/services/create", body)
    var expected = try #require(try scene.read("/services/t_web")["Spec"])
    let key = SecretDefinition(SecretID(.secret, "key"), version: "2", content: SecretContent([1]))
    scene.apply(.secret(.create(key, replaces: true)))
    let written = expected
    scene.apply(.scale(name, replicas: 5))
    expected["Mode"] = ["Replicated": JSON(["Replicas": 5])]
    let scaled = try scene.read("/services/t_web")
    #expect(scaled["Spec"] == expected && scaled["PreviousSpec"] == written)

    let file =
      "services: {web: {image: 'web:2', environment: {A: '3'}, deploy: {update_config: {delay: 1s}}}}"
    try scene.deploy(file: file, as: "t")
    let deployed = try #require(try scene.read("/services/t_web")["Spec"])
    #expect(deployed.container?["Env"]?.texts == ["A=3"] && deployed.container?["Image"]?.text == "web:2")
    #expect(deployed.container?["Secrets"] == nil && deployed.values("UpdateConfig/Parallelism") == ["1"])
    #expect(deployed.values("Mode/Replicated/Replicas") == ["5"], "the file names no replicas")
  }

  @Test("a reader does not find a password that an update has hidden")
  mutating func movedPassword() throws {
    let body = """
      {"Name":"svc","Labels":{"url":"opensesame"},
      "TaskTemplate":{"ContainerSpec":{"Image":"web","Args":["serve","-p","opensesame"]}}}
      """
    try scene.send("POST", "/services/create", body)
    try scene.update("/services/svc") {
      $0.replacing(#""-p""#, with: #""--password""#).replacing(#""url":"opensesame""#, with: "")
    }
    let shown = try scene.get("/services/svc")
    #expect(!shown.source.contains("opensesame"))
    #expect(shown["PreviousSpec"]?.container?["Args"]?.texts == ["serve", "***", "***"])
  }

  @Test("an update command is masked like the service's own, and a mask that comes back keeps it")
  mutating func commandLabel() throws {
    let file = """
      services:
        web:
          image: web
          deploy: {labels: ["tercet.before-update=migrate --password=opensesame", tercet.backup-first=shop]}
      """
    try scene.deploy(file: file, as: "t")
    let original = try scene.service("t/web")
    #expect(try !scene.get("/services").source.contains("opensesame"))
    try scene.update("/services/t_web", masked: true)
    #expect(try scene.service("t/web") == original)
    // A request has no `x-backup` to check this against.
    try scene.update("/services/t_web") { $0.replacing(#"first":"shop""#, with: #"first":"t/uploads""#) }
    #expect(try scene.service("t/web").labels[Service.backupFirstLabel] == "t/uploads")
  }

  @Test("Traefik gets its label and an endpoint, and a writer does not")
  mutating func traefik() throws {
    let body =
      #"{"Name":"svc","Labels":{"traefik.enable":"true"},"TaskTemplate":{"ContainerSpec":{"Image":"web"}}}"#
    try scene.send("POST", "/services/create", body)
    let proxy = try scene.get("/services/svc")
    let writer = try scene.read("/services/svc")
    #expect(proxy["Spec"]?["Labels"]?.members.count == 2 && proxy.values("Spec/EndpointSpec/Mode") == ["vip"])
    #expect(writer["Spec"]?["Labels"]?.members.count == 1 && writer["Spec"]?["EndpointSpec"] == nil)
  }

  @Test("a network keeps its options and a config its driver")
  mutating func objects() throws {
    let network = """
      {"Name":"back","Driver":"overlay","Internal":true,"Options":{"com.docker.network.driver.mtu":"1400"},
      "IPAM":{"Config":[{"Subnet":"10.9.0.0/24"}]}}
      """
    let write = try scene.write("POST", "/networks/create", network)
    #expect(write.warnings.count == 2)
    try scene.send("POST", "/networks/create", network)
    let read = try scene.read("/networks/back")
    #expect(read["Internal"] == .bool(true) && read["Attachable"] == .bool(false))
    #expect(read["Options"]?.members.count == 1 && read.values("IPAM/Config/Subnet") == ["10.9.0.0/24"])
    try scene.send("POST", "/configs/create", #"{"Name":"c","Data":"cwo=","Templating":{"name":"golang"}}"#)
    #expect(try scene.read("/configs/c").values("Spec/Templating/Name") == ["golang"])
  }
}
