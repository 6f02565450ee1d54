import Cluster
import Manager
import NIOCore
import NIOHTTP1
import Testing
import Timing

@testable import SwarmAPI

@Suite struct ObjectTests {
  private var scene = Scene()

  @Test(
    "lists, filters and look-ups follow Docker's rules",
    arguments: [
      ("/v1.24/services", "Spec/Name", "ops_agent shop_web"),
      ("http://docker/v1.54/services/shop_web", "CreatedAt", "1970-01-02T00:00:00Z"),
      ("/services?status=true", "ServiceStatus/RunningTasks", "0 1"),
      ("/services?status=true", "ServiceStatus/DesiredTasks", "2 2"),
      ("/services?filters=%7B%22name%22:+%7B%22sh%22:true%7D%7D", "Spec/Name", "shop_web"),
      (#"/services?filters={"name":["ops","shop"],"mode":["global"]}"#, "Spec/Name", "ops_agent"),
      (
        #"/services?filters={"label":["traefik.enable","com.docker.stack.namespace=ops"]}"#, "Spec/Name",
        "ops_agent"
      ),
      (#"/services?filters={"label":[""]}"#, "Spec/Name", ""),
      (
        #"/tasks?filters={"service":["shop_web"],"desired-state":["running"]}"#, "Status/State",
        "running starting"
      ),
      (#"/tasks?filters={"service":["ops_agent"]}"#, "Slot", ""),
      (#"/tasks?filters={"desired-state":["shutdown"]}"#, "Slot", ""),
      (#"/tasks?filters={"node":["b"],"label":["com.docker.stack.namespace=shop"]}"#, "Slot", "2"),
      (#"/nodes?filters={"node.label":["rack=b"],"role":["manager"]}"#, "ID", "b"),
      ("/nodes/b", "Status/Addr", "10.0.0.2"),
      (#"/networks?filters={"scope":["swarm"]}"#, "Name", "ingress ops_default public shop_inner"),
      (#"/networks?filters={"scope":["local"]}"#, "Name", ""),
      (#"/networks?filters={"label":["com.docker.stack.namespace=shop"]}"#, "Name", "shop_inner"),
      ("/info", "Swarm/NodeID", "a"), ("/info", "Name", "a"), ("/networks/ingress", "Ingress", "bool(true)"),
      ("/swarm", "Spec/Orchestration/TaskHistoryRetentionLimit", "5"),
    ])
  func reads(target: String, path: String, expected: String) throws {
    #expect(try scene.get(target).values(path[...]).joined(separator: " ") == expected)
  }

  @Test("an entry has the time of the first record that is not older")
  func timestamps() {
    var view = scene.view
    let start = view.state.appliedIndex
    for second in 1...2 {
      let proposal = Proposal(
        request: nil, origin: "test", wallClockMilliseconds: 86_400_000 + Int64(second) * 1_000,
        intent: .remove(stack: second == 1 ? "shop" : "ops"))
      _ = view.state.apply(proposal, at: view.state.appliedIndex + 1)
    }
    let swarm = SwarmView(view)
    #expect(swarm.timestamp(0) == "1970-01-02T00:00:00Z")
    #expect(swarm.timestamp(start + 1) == "1970-01-02T00:00:01Z")
    #expect(swarm.timestamp(start + 2) == "1970-01-02T00:00:02Z")
    #expect(swarm.timestamp(start + 4) == "1970-01-01T00:00:00Z")
  }

  @Test("a service and its tasks have their one address on each of their networks")
  func addresses() throws {
    let network = try #require(scene.view.state.network)
    let ids = try ["public", "shop_inner"].flatMap { try scene.get("/networks/\($0)").values("Id") }
    let id = network.attachments.keys[0]
    let attachment = network.attachments.values[0]
    let task = try scene.get("/tasks/\(id)")
    #expect(task.values("NetworksAttachments/Network/ID") == ids)
    #expect(Set(task.values("NetworksAttachments/Addresses")) == ["\(attachment.address)/16"])

    let service = try scene.get("/services/\(task.values("ServiceID")[0].prefix(6))")
    let address = try #require(network.serviceAddresses[Scene.web])
    #expect(service.values("Endpoint/VirtualIPs/NetworkID") == ids)
    #expect(Set(service.values("Endpoint/VirtualIPs/Addr")) == ["\(address)/16"])
  }

  @Test("Traefik is sent to a service address only where HAProxy serves one")
  func serviceAddressLabel() throws {
    let label: Substring = "Spec/Labels/traefik.docker.lbswarm"
    #expect(try scene.get("/services/shop_web").values(label) == ["true"])
    #expect(try scene.get("/services/ops_agent").values(label) == [])
    #expect(try Scene(hasNetwork: false).get("/services/shop_web").values(label) == [])
    #expect(try Scene(hasBalancer: false).get("/services/shop_web").values(label) == [])
  }

  @Test("environment values are hidden, in commands too", arguments: ["/services", "/tasks"])
  func secrets(target: String) throws {
    let text = String(buffer: try scene.get(target).bytes)
    #expect(text.contains("DB_PASSWORD=***") && text.contains("--password=***"))
    #expect(!text.contains("hunter2"))
  }

  @Test(
    "a state that has not been current gives an error, never a list",
    arguments: ["services", "tasks", "nodes", "networks"])
  func notCurrent(collection: String) throws {
    var scene = scene
    scene.view.isCurrent = false
    let error = #expect(throws: APIError.self) { try scene.get("/\(collection)") }
    #expect(error?.status == .serviceUnavailable)
  }

  @Test("answers keep the empty fields that a release had")
  func releasedKeys() throws {
    let service = try scene.get("/services/ops_agent")
    let container = service["Spec"]?.container
    let lists = [
      service["Endpoint"]?["Ports"], service["Endpoint"]?["VirtualIPs"],
      service["Spec"]?["EndpointSpec"]?["Ports"],
      container?["Env"], container?["Mounts"], service["Spec"]?["TaskTemplate"]?["Placement"]?["Constraints"],
      try scene.get("/tasks").items.first?["Status"]?["PortStatus"]?["Ports"],
    ]
    #expect(lists.allSatisfy { $0 == .array([]) } && container?["ReadOnly"] == .bool(false))
    #expect(service.values("Spec/TaskTemplate/Runtime") == ["container"])
  }

  @Test("a worker does not pass for a manager")
  mutating func worker() throws {
    scene.view.isWorker = true
    let worker = scene
    #expect(try worker.get("/info")["Swarm"]?["ControlAvailable"] == .bool(false))
    let error = #expect(throws: APIError.self) { try worker.get("/swarm") }
    #expect(error?.status == .serviceUnavailable)
  }

  @Test("a task names its container, and its container the task's networks")
  mutating func containers() throws {
    scene.view.reports[0].report.tasks[0].container = "c0ffee"
    let tasks = try scene.get(#"/tasks?filters={"node":["a"]}"#)
    #expect(tasks.values("Status/ContainerStatus/ContainerID") == ["c0ffee"])
    let address = String(tasks.values("NetworksAttachments/Addresses")[0].prefix { $0 != "/" })
    func inspected(_ address: String) throws -> JSON? {
      let text = #"{"NetworkSettings":{"Networks":{"0-tercet":{"NetworkID":"n","IPAddress":"\#(address)"}}}}"#
      return SwarmView(scene.view).addingNetworks(to: try JSON.parse(text))?["NetworkSettings"]?["Networks"]
    }
    let networks = try #require(try inspected(address))
    #expect(networks.members.keys.sorted() == ["0-tercet", "public", "shop_inner"])
    #expect(networks.values("public/IPAddress") == [address])
    let id = networks.values("public/NetworkID")[0]
    #expect(try scene.get("/networks/\(id)").values("Scope") == ["swarm"])
    #expect(try inspected("192.0.2.1") == nil)
  }

  @Test("the tasks that no node can take are pending, with the reason")
  mutating func pending() throws {
    scene.apply(.scale(Scene.web, replicas: 4))
    scene.view.reports[0].report.problems = ["shop/web", "ops/agent"].map { (name: String) in
      Problem(.taskUnplaceable, "no node for a task of \(name): a lacks memory", subject: name)
    }
    let tasks = try scene.get(#"/tasks?filters={"service":["shop_web"]}"#)
    #expect(tasks.values("Status/State") == ["running", "starting", "pending", "pending"])
    #expect(tasks.values("Slot") == ["1", "2", "3", "4"] && !tasks.source.contains("hunter2"))
    let last = try scene.get("/tasks/\(tasks.values("ID")[3].prefix(12))")
    #expect(last.values("Status/Err") == ["no suitable node (a lacks memory)"])
    #expect(try scene.get(#"/tasks?filters={"service":["ops_agent"]}"#).values("NodeID") == ["a", "b"])
  }

  @Test("a failed task's error does not quote its output")
  mutating func output() throws {
    scene.report(.ended(succeeded: false, message: "exit code 3: printed"), on: "b")
    let errors: [String] = try scene.get("/tasks").values("Status/Err")
    #expect(errors.contains("exit code 3"))
  }

  @Test("tasks stay running without quorum and through restarts of managers, until their node is lost")
  mutating func silence() throws {
    func states() throws -> [String] { try scene.get("/tasks").values("Status/State") }
    scene.view.unconfirmedFor = .seconds(600)
    scene.report(.serving, on: "b", ageSeconds: 600)
    #expect(try states() == ["running", "running"])
    scene.view.reports = []
    scene.report(.preparing, on: "a", sequence: 2)
    #expect(try states() == ["running", "running"])
    scene.report(.preparing, on: "a")
    scene.report(.unhealthy, on: "b")
    #expect(try states() == ["preparing", "failed"])
    scene.view.reports[1].report.tasks[0].isLastResort = true
    #expect(try states() == ["preparing", "running"])
    scene.report(.serving, on: "b")
    scene.apply(.health(node: "b", .lost))
    #expect(try states() == ["preparing", "orphaned"])
  }

  @Test(
    "a reader's writes, and bad requests, are refused with a remedy",
    arguments: [
      ("POST", "/v1.41/services/create", 403, "tercet.swarm-api=write"),
      ("POST", "/services/x/update", 403, "as root"), ("DELETE", "/services/x", 403, "as root"),
      ("POST", "/nodes/a/update", 403, "as root"), ("POST", "/swarm/init", 501, "tercet manager"),
      ("GET", "/services/x/logs", 403, "as root"), ("POST", "/secrets/create", 403, "as root"),
      ("DELETE", "/networks/public", 403, "as root"), ("POST", "/networks/create", 403, "as root"),
      ("POST", "/networks/public/connect", 501, "--network-add"),
      ("GET", "/services/no_such", 404, "service no_such not found"),
      ("GET", "/tasks?filters=[", 400, "expected JSON"),
      ("GET", #"/nodes?filters={"colour":["red"]}"#, 400, "'colour': use one of id"),
      ("GET", #"/tasks?filters={"service":[""]}"#, 400, "ambiguous"),
    ])
  func refusals(method: String, target: String, status: Int, remedy: String) throws {
    let error = try #require(throws: APIError.self) {
      try scene.answer(method, target, body: ["Driver": "overlay"])
    }
    #expect(Int(error.status.code) == status)
    #expect(error.message.contains(remedy))
  }

  @Test(
    "local objects are the engine's",
    arguments: [
      ("GET", "/"), ("GET", "/version"), ("GET", "/v1.41/volumes/services"), ("GET", "/networks/bridge"),
      ("DELETE", "/networks/other"), ("POST", "/networks"), ("POST", "/networks/create"),
    ])
  func local(method: String, target: String) throws {
    #expect(try scene.answer(method, target, body: ["Driver": "bridge"]) == .engine(adding: nil))
  }
}
