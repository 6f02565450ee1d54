import Cluster
import Foundation
import Simulation
import Timing

/// The simulator's example stack with real programs: busybox serves files that the runner writes, and each task notes
/// in shared files its start, and the files that it writes and finds in its volumes.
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
    var images = Set((0..<4).map { "shop:\($0)" } + ["tick:1", "files:1", "site:1", "proxy:1"])
    for case .operate(.deploy(let image, _, _), _) in scenario.steps.flatMap(\.incidents) {
      images.insert(image)
    }
    let script = lab.options.source + "/deploy/lab.d/probe/build-image"
    try lab.run(together: Zone.data.map { ["exec", $0.rawValue, script] + images.sorted() })
    do {
      for name in ["pages", "reads"] {
        try FileManager.default.createDirectory(
          atPath: "\(layout.shared)/\(name)", withIntermediateDirectories: true)
      }
    } catch {
      throw Finding(.lab, "\(layout.shared) cannot be created: \(error.localizedDescription)")
    }
    _ = write("ok", to: "/ok")
    try lab.setRepository(isDown: false)
    for zone in Zone.data { try lab.setBoundFile(exists: true, in: zone) }
  }

  func stack(_ release: Release) -> Stack {
    var stack = ExampleStack.stack(
      image: release.image, replicas: release.replicas, order: release.order, relaxAfter: scenario.relaxAfter,
      hasAgents: scenario.settings.contains(.agents), jobs: release.hasWork ? scenario.jobs : 0,
      hasStore: scenario.settings.contains(.volume), namesDatabase: release.namesDatabase)
    stack.databases[0].port = login.port
    if release.isMisconfigured { stack.databases[0].parameters.append(Release.invalidParameter) }
    for volume in release.protectedVolumes { stack.protect(volume) }
    if !scenario.settings.contains(.proxy) { stack.ingress = ingress }
    return adapted(stack)
  }

  private var ingress: Ingress? {
    scenario.settings.contains(.ingress) ? Ingress(addresses: [layout.ingressAddress + "/24"]) : nil
  }

  func site(_ release: Release) -> [Stack] {
    var others = scenario.stacks.map {
      $0.stack(
        dataZones: Zone.data.map(\.rawValue), relaxAfter: scenario.relaxAfter,
        namesDatabase: release.namesDatabase)
    }
    if scenario.settings.contains(.proxy), let ingress {
      others.append(ExampleStack.proxyStack(ingress: ingress))
    }
    return [stack(release)] + others.map(adapted)
  }

  /// The target of `database copy`, if the scenario has one.
  var staging: [Stack] {
    scenario.databases(with: .copy).isEmpty
      ? [] : [adapted(ExampleStack.stagingStack(zones: Zone.data.map(\.rawValue)))]
  }

  var logins: [DatabaseLogin] {
    let deployed = (site(Release(replicas: 0)) + staging).flatMap(\.databases)
    let restored = deployed.filter { scenario.databases(with: .restoreBeside).contains($0.name) }.map {
      DatabaseLogin(
        name: DatabaseOperation.restoredName(of: $0.name), port: $0.port + 100, password: $0.password,
        owner: $0.owner)
    }
    return deployed.map { DatabaseLogin(name: $0.name, port: $0.port, password: $0.password) } + restored
  }

  /// By service, the volumes that it mounts in any of the scenario's deployments, and those that other services
  /// connect to them.
  var volumeGroups: [String: [String]] {
    var stacks = [stack(Release(replicas: 0))]
    for case .operate(.stack(.deploy(let layout)), _) in scenario.steps.flatMap(\.incidents) {
      stacks.append(layout.stack)
    }
    var groups: [String: Set<String>] = [:]
    for stack in stacks {
      for service in stack.services where !service.template.volumes.isEmpty {
        let name = "\(stack.name)/\(service.name)"
        let own = groups[name, default: []].union(service.template.volumes.map(\.name))
        let connected = groups.filter { !$0.value.isDisjoint(with: own) }
        for member in connected.keys + [name] { groups[member] = own.union(connected.values.joined()) }
      }
    }
    return groups.mapValues { $0.sorted() }
  }

  /// The deployments that wait until the cluster has settled, because they are what the faults are to disturb.
  func jobs(_ release: Release) -> [Stack] {
    var stacks = scenario.jobs > 0 ? [stack(release)] : []
    if let overlap = scenario.cron {
      stacks.append(adapted(ExampleStack.cronStack(skipsRunning: overlap == .skipRunning)))
    }
    return stacks
  }

  /// A stack of the simulator with the lab's programs and paths. It may be adapted already.
  func adapted(_ stack: Stack) -> Stack {
    var stack = stack
    stack.services.sort { $0.name < $1.name }
    for place in stack.services.indices { adapt(&stack.services[place], ofStack: stack.name) }
    for place in stack.databases.indices {
      stack.databases[place].password = login.password
      stack.databases[place].clientNetworks = ["\(layout.subnet).0/24"]
      stack.databases[place].clientScope = nil
      // A real server would need a restart to begin archiving.
      if scenario.protectedDatabases.contains(stack.databases[place].name) {
        stack.databases[place].backup = BackupSettings.yearly
      }
      stack.databases[place].backup?.repository = LabLayout.repository
    }
    for place in (stack.volumes ?? []).indices {
      stack.volumes?[place].backup?.repository = LabLayout.repository
    }
    return stack
  }

  private func adapt(_ service: inout Service, ofStack stack: String) {
    var template = service.template
    let ends = [ExampleStack.work.service, ExampleStack.cron.service].contains(service.name)
    template.command =
      template.ports.first.map { ["serve", "\($0.target)"] } ?? [
        ends ? service.name : service.job == nil ? "stay" : "once"
      ]
    let volumes = template.volumes.map {
      "\($0.name):\($0.mount.target):\($0.mount.isReadOnly ? "ro" : "rw")"
    }
    template.environment = [
      Setting("TASK", "\(service.name) {{.Task.Slot}} {{.Task.Name}}"),
      Setting("VOLUMES", volumes.joined(separator: " ")), Setting("ZONE", "{{.Node.Zone}}"),
    ]
    if template.networks.isEmpty { template.networks = ["\(stack)_default"] }
    template.mounts.removeAll { $0.source == LabLayout.sharedInZone }
    template.mounts.append(Mount(kind: .bind, source: LabLayout.sharedInZone, target: "/shared"))
    for place in template.mounts.indices where template.mounts[place].source == VolumeLayout.boundFile {
      template.mounts[place].source = LabLayout.boundFile
    }
    // Docker's checks would cost more processor time than all the rest of the lab.
    template.healthcheck = nil
    service.template = template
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

extension TaskTemplate {
  /// The volumes, with their names as `stack/volume`.
  fileprivate var volumes: [(name: String, mount: Mount)] {
    mounts.filter { $0.kind != .bind }.map { ($0.source.replacing("_", with: "/"), $0) }
  }
}

extension Scenario {
  fileprivate func databases(with operation: DatabaseOperation) -> [String] {
    steps.flatMap(\.incidents).compactMap {
      if case .operate(.database(operation, let name), _) = $0 { name ?? ExampleStack.database } else { nil }
    }
  }

  fileprivate var protectedDatabases: [String] {
    let isJoint = steps.flatMap(\.incidents).contains {
      if case .operate(.volume(.protectJointly, _, _), _) = $0 { true } else { false }
    }
    return databases(with: .protect) + (isJoint ? [ExampleStack.database] : [])
  }

  var cron: CronOverlap? {
    for case .cron(let overlap) in settings { return overlap }
    return nil
  }
}
