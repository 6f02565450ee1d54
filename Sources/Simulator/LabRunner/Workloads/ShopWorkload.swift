import Cluster
import Foundation
import Raft
import Simulation

/// The simulator's example stack with real programs: busybox serves files that the runner writes, and each task notes
/// its start in a shared file.
struct ShopWorkload: Workload {
  let layout: LabLayout
  let scenario: Scenario
  let login = DatabaseLogin(name: ExampleStack.database, port: 5432, password: "shop")
  let service = ExampleStack.web
  let host = "shop.example"
  let pace = Pace(visit: 0.2, edit: 0.25, reread: 2)
  let limits = ClientChecks.Limits(recovery: 15, taskStart: 10, needsDatabase: false)
  let followsLoad = true

  /// Gives both engines one image under every name that the scenario can deploy.
  func install(on lab: Lab) throws(Finding) {
    var images = Set((0..<4).map { "shop:\($0)" } + ["tick:1"])
    for case .operate(.deploy(let image, _), _) in scenario.steps.flatMap(\.incidents) {
      images.insert(image)
    }
    let script = lab.options.source + "/deploy/lab.d/probe/build-image"
    try lab.run(together: Zone.data.map { ["exec", $0.rawValue, script] + images.sorted() })
    do {
      try FileManager.default.createDirectory(
        atPath: layout.shared + "/pages", withIntermediateDirectories: true)
    } catch {
      throw Finding(.lab, "\(layout.shared) cannot be created: \(error.localizedDescription)")
    }
    _ = write("ok", to: "/ok")
  }

  func stack(_ release: Release) -> Stack {
    var stack = ExampleStack.stack(
      image: release.image, replicas: release.replicas, order: release.order, relaxAfter: scenario.relaxAfter,
      hasAgents: scenario.settings.contains(.agents), jobs: release.hasWork ? scenario.jobs : 0,
      hasStore: scenario.settings.contains(.volume), namesDatabase: release.namesDatabase)
    adapt(&stack)
    stack.databases[0].port = login.port
    stack.databases[0].password = login.password
    stack.databases[0].clientNetworks = ["\(layout.subnet).0/24"]
    if release.isMisconfigured { stack.databases[0].parameters.append(Release.invalidParameter) }
    return stack
  }

  /// The deployments that wait until the cluster has settled, because they are what the faults are to disturb.
  func jobs(_ release: Release) -> [Stack] {
    var stacks = scenario.jobs > 0 ? [stack(release)] : []
    if let overlap = scenario.cron {
      var stack = ExampleStack.cronStack(skipsRunning: overlap == .skipRunning)
      adapt(&stack)
      stacks.append(stack)
    }
    return stacks
  }

  private func adapt(_ stack: inout Stack) {
    for place in stack.services.indices {
      var template = stack.services[place].template
      template.command =
        template.ports.first.map { ["serve", "\($0.target)"] } ?? [stack.services[place].name]
      template.environment = [
        Setting("TASK", "\(stack.services[place].name) {{.Task.Slot}} {{.Task.Name}}"),
        Setting("ZONE", "{{.Node.Zone}}"),
      ]
      template.networks = ["\(stack.name)_default"]
      template.mounts.append(Mount(kind: .bind, source: layout.shared, target: "/shared"))
      // Docker's checks would cost more processor time than all the rest of the lab.
      template.healthcheck = nil
      stack.services[place].template = template
    }
  }

  func prepare(_ client: HTTPClient) {}

  func visit(_ zone: Zone, with client: HTTPClient) -> String? {
    client.request("GET", "http://\(layout.address(zone)):8080/ok", seconds: 5).error
  }

  func createPage(in zone: Zone, with client: HTTPClient) -> String? {
    let path = "/" + String(UInt64.random(in: 0 ... .max), radix: 36)
    return write("old", to: path) ? path : nil
  }

  func changePage(_ path: String, in zone: Zone, with client: HTTPClient) -> Bool { write("new", to: path) }

  func readPage(_ path: String, in zone: Zone, with client: HTTPClient) -> Bool? {
    let response = client.request(
      "GET", "http://\(host):6081\(path)", address: layout.address(zone), headers: ["Host: \(host)"],
      seconds: 1)
    return response.status == 200 ? response.text == "new" : nil
  }

  /// The runner itself stores the pages.
  func lostChanges(of paths: [String], with client: HTTPClient) -> [String] { [] }

  private func write(_ text: String, to path: String) -> Bool {
    let file = layout.shared + "/pages" + path
    return FileManager.default.createFile(atPath: file + ".new", contents: Data(text.utf8))
      && rename(file + ".new", file) == 0
  }
}

extension Scenario {
  var cron: CronOverlap? {
    for case .cron(let overlap) in settings { return overlap }
    return nil
  }
}
