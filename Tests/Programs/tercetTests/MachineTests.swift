import APIDocuments
import Cluster
import FakeManager
import Glibc
import Manager
import ServerSupport
import TestTraits
import Testing

@testable import tercet

@Suite("Adding and upgrading machines", .timed(.clients))
struct MachineTests {
  private static func survey(_ lines: String...) -> MachineSurvey {
    let text = (["Welcome!", "system=debian 13", "systemd=yes", "clock=1000", "version="] + lines).joined(
      separator: "\n")
    return MachineSurvey(Facts(Array(text.utf8)), now: 1_000)
  }

  @Test("each script's file has its function", arguments: MachineScript.allCases)
  func functions(script: MachineScript) { #expect(script.text.contains("\n\(script.function)() {\n")) }

  @Test("a machine loses its keys, also if its tercetd cannot clean", arguments: [false, true])
  func cleaning(canClean: Bool) async throws {
    // Every step that would change this machine is a stand-in.
    let story = #"""
      cd() { :; }
      end_processes() { echo step=processes; }
      restore_haproxy() { echo step=haproxy; }
      delete_keys() { echo "step=delete $*"; }
      usage=$1
      tercetd() { if [ "$2" = --help ]; then echo "USAGE: $usage"; else echo "step=tercetd $*"; fi; }
      clean shop /nonexistent '' '' '' node.key
      """#
    let functions = MachineScript.clean.text.split(separator: "\n").dropLast().joined(separator: "\n")
    let output = try await MachineShell.local.run(
      .clean, "cleaning", [canClean ? "tercetd clean" : "tercetd <subcommand>"], asRoot: false,
      under: Self.standIn(functions + "\n" + story))
    let drivers = canClean ? ["tercetd clean --cluster=shop"] : []
    let steps = ["processes"] + drivers + ["haproxy", "delete node.key"]
    #expect(Facts(output).all("step") == steps)
    #expect(Facts(output)["containers"] == (canClean ? nil : "remain"))
  }

  @Test("a script gets its arguments")
  func scriptArguments() async throws {
    let output = try await MachineShell.local.run(.resolve, "resolving", ["127.0.0.1"], asRoot: false)
    #expect(Facts(output)["address"] == "127.0.0.1")
  }

  @Test(
    "each error of ssh gives one line with its remedy",
    arguments: [
      ("ssh: Could not resolve hostname x: Name or service not known", "no such host"),
      ("ssh: connect to host x port 22: Connection refused", "no ssh server answers"),
      ("root@x: Permission denied (publickey).", "ssh-copy-id root@x"),
      (
        "@@@\nWARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!\nHost key verification failed.", "its host key"
      ),
      ("Connection to x closed by remote host.", "run the command again"),
    ])
  func sshErrors(error: String, remedy: String) {
    let message = SSHConnection.explain(error, of: "root@x")
    #expect(message.contains(remedy) && !message.contains("\n"))
  }

  /// A wrapper that runs these commands in place of the script, with the script's arguments.
  private static func standIn(_ commands: String) -> [String] { ["sh", "-c", "shift 3; " + commands] }

  @Test("arguments and input reach a script as they are")
  func quoting() async throws {
    let output = try await MachineShell.local.run(
      .version, "testing", ["it's $(not) run"], input: Array("second=2\n".utf8), asRoot: false,
      under: Self.standIn(#"echo "first=$1"; cat"#))
    #expect(Facts(output)["first"] == "it's $(not) run" && Facts(output)["second"] == "2")
  }

  @Test("a program that ends without reading its input gives an error, not a crash")
  func unreadInput() async {
    // As the program does at its start.
    signal(SIGPIPE, SIG_IGN)
    await #expect(throws: CommandFailure(.error, "this machine: copying failed: no")) {
      try await MachineShell.local.run(
        .version, "copying", input: [UInt8](repeating: 0, count: 1 << 22), asRoot: false,
        under: Self.standIn("echo no >&2; exit 1"))
    }
  }

  @Test("a newer system gets a warning, and an older one a refusal")
  func systems() {
    for newer in ["ubuntu 24.10", "ubuntu 26.04", "debian 14", "debian "] {
      let survey = Self.survey("system=\(newer)")
      #expect(survey.unfitness == nil && survey.systemWarning != nil)
    }
    for older in ["ubuntu 22.04", "debian 11"] { #expect(Self.survey("system=\(older)").unfitness != nil) }
    #expect(Self.survey().systemWarning == nil)
  }

  private static func chosen(_ choice: AddressChoice, address: String? = nil, bind: String? = nil) -> String {
    do throws(AddressChoice.Refusal) {
      let addresses = try choice.addresses(address: address, bindAddress: bind)
      return "\(addresses.advertised) at \(addresses.bound)"
    } catch {
      return error.reason
    }
  }

  @Test("behind NAT a node advertises its host name's address, unless the cluster is on a private network")
  func translatedAddress() {
    var choice = AddressChoice(
      own: ["172.17.0.1", "10.0.0.2"], connected: "10.0.0.2", source: "10.0.0.2", resolved: ["192.0.2.2"])
    #expect(Self.chosen(choice) == "192.0.2.2 at 10.0.0.2")
    #expect(Self.chosen(choice, address: "10.0.0.2") == "10.0.0.2 at 10.0.0.2")
    #expect(Self.chosen(choice, address: "192.0.2.9") == "192.0.2.9 at 10.0.0.2")
    #expect(Self.chosen(choice, address: "10.0.0.3").contains("correct --address"))
    #expect(Self.chosen(choice, address: "10.1.0.2", bind: "10.0.0.2") == "10.1.0.2 at 10.0.0.2")
    #expect(Self.chosen(choice, bind: "10.0.0.3").contains("one of its own"))
    choice.manager = "192.0.2.1"
    #expect(Self.chosen(choice) == "192.0.2.2 at 10.0.0.2")
    choice.manager = "10.0.0.1"
    #expect(Self.chosen(choice) == "10.0.0.2 at 10.0.0.2")
    choice.range = "10.0.0.0/16"
    #expect(Self.chosen(choice).contains("in the cluster network"))
  }

  @Test("a new cluster prefers IPv4, and a node takes its cluster's version or names the mismatch")
  func addressVersion() {
    let four = "192.0.2.2"
    let six = "2001:db8::2"
    var both = AddressChoice(own: [four, six], connected: six, source: four, resolved: [six])
    #expect(Self.chosen(both) == "\(four) at \(four)")
    #expect(Self.chosen(both, address: six) == "\(six) at \(six)")
    both.manager = "2001:db8::1"
    #expect(Self.chosen(both) == "\(six) at \(six)")
    #expect(Self.chosen(both, address: four).contains("use IPv6"))
    #expect(
      Self.chosen(AddressChoice(own: [four], connected: four, manager: both.manager)).contains("use IPv6"))
    let outgoing = AddressChoice(
      own: ["100.64.0.2", six], connected: six, source: "100.64.0.2", resolved: [six])
    #expect(Self.chosen(outgoing) == "\(six) at \(six)")
  }

  @Test("a machine that does not fit is refused with the reason")
  func fitness() {
    let empty = Self.survey()
    #expect(empty.unfitness == nil && empty.obstacle(toRunningTasks: true) == nil && empty.version == nil)
    #expect(Self.survey("system=fedora 41").unfitness?.contains("fedora 41") == true)
    #expect(Self.survey("clock=900").unfitness?.contains("100 s behind") == true)
    #expect(Self.survey("log=yes").obstacle(toRunningTasks: false) != nil)
    #expect(Self.survey("haproxy=busy").obstacle(toRunningTasks: true) != nil)
    #expect(Self.survey("haproxy=busy").obstacle(toRunningTasks: false) == nil)
  }

  @Test("a member is accepted again only as what it is, and only by its own cluster")
  func member() {
    let survey = Self.survey("configured=yes", "tasks=yes", "cluster=shop-1", "node=b", "zone=b")
    #expect(survey.mismatch(cluster: "shop-1", name: nil, zone: "b", role: "manager") == nil)
    #expect(
      survey.mismatch(cluster: "shop-2", name: nil, zone: "b", role: "manager")?.contains("another cluster")
        == true)
    #expect(survey.mismatch(cluster: "shop-1", name: nil, zone: "c", role: "manager") != nil)
    #expect(survey.mismatch(cluster: "shop-1", name: nil, zone: "b", role: "witness") != nil)
  }

  @Test("only a machine whose identity the cluster has given up counts as removed")
  func removal() async {
    var status = ViewReader(await FakeManager.withDatabase().view()).status
    let own = "cluster=\(status.cluster)"
    let id = "id=\(status.managers[1].id ?? 0)"
    #expect(!status.hasRemoved(Self.survey(own, "node=b", id)) && status.refusal(ofRemoving: "b") == nil)
    status.managers.remove(at: 1)
    #expect(status.hasRemoved(Self.survey(own, "node=b", id)))
    for other in [
      Self.survey("cluster=x", "node=b", id), Self.survey(own, "node=b"), Self.survey(own, "node=b", "id=9"),
    ] {
      #expect(!status.hasRemoved(other))
    }
    status.databases[0].secondary = nil
    #expect(status.refusal(ofRemoving: "a")?.contains("only current copy") == true)
  }

  @Test("a lost node's only data passes to no other machine, not even an earlier one of its name")
  func succession() async {
    var status = ViewReader(await FakeManager.withDatabase().view()).status
    status.nodes[0].health = .lost
    let own = "cluster=\(status.cluster)"
    let same = Self.survey(own, "node=a", "address=\(status.nodes[0].address)")
    #expect(status.refusal(ofSucceeding: "a", on: Self.survey())?.contains("--accept-lost-commits") == true)
    #expect(status.refusal(ofSucceeding: "a", on: same) != nil)
    status.managers.removeFirst()
    #expect(status.refusal(ofSucceeding: "a", on: same) == nil)
    #expect(status.refusal(ofSucceeding: "a", on: Self.survey(own, "node=a", "address=192.0.2.9")) != nil)
  }

  @Test("a destination removes a node only if it proves to be that node's machine")
  func destination() async {
    var status = ViewReader(await FakeManager.withDatabase().view()).status
    status.managers.remove(at: 1)
    status.nodes[1].isWorker = true
    status.nodes[1].health = .lost
    let own = "cluster=\(status.cluster)"
    let present = Self.survey(own, "node=b", "role=worker", "address=\(status.nodes[1].address)")
    let earlier = Self.survey(own, "node=b", "role=worker", "address=192.0.2.9")
    #expect(status.doubt(about: "root@x", as: "b", present) == nil)
    for survey in [earlier, Self.survey(), nil] {
      #expect(status.doubt(about: "root@x", as: "b", survey) != nil)
    }
    #expect(status.doubt(about: "root@x", as: nil, Self.survey())?.hasSuffix("its name: b") == true)
    status.nodes[1].health = .ready
    #expect(status.hasSuccessor(of: earlier) && !status.hasSuccessor(of: present))
  }

  @Test("a new node gets the cluster's build, or else its release")
  func version() throws {
    let offered = ["0.4.0+git3", "0.3.0+git2", "0.3.0+git1"]
    #expect(
      try MachineAddition.version(among: offered, installedOnManager: "0.3.0+git1", releases: ["0.3.0"])
        == offered[2])
    #expect(
      try MachineAddition.version(among: offered, installedOnManager: nil, releases: ["0.3.0"]) == offered[1])
    #expect(try MachineAddition.version(among: offered, installedOnManager: nil, releases: []) == offered[0])
    #expect(throws: CommandFailure.self) {
      try MachineAddition.version(among: offered, installedOnManager: nil, releases: ["0.2.0"])
    }
  }

  @Test("the witness is upgraded first, and the primary last")
  func order() async {
    let status = ViewReader(await FakeManager.withDatabase().view()).status
    #expect(status.upgradeOrder(witnesses: ["c"]).map(\.name) == ["c", "b", "a"])
  }

  @Test("the step without a way back is that of the last manager that does not run the version")
  func lastManager() async {
    var status = ViewReader(await FakeManager.withDatabase().view()).status
    for place in status.nodes.indices { status.nodes[place].version = "0.6.0" }
    func last(outdated: String...) -> String? {
      let installed: [(node: String, version: String?)] = ["c", "b", "a", "worker"].map {
        (node: $0, version: outdated.contains($0) ? "0.6.0+git1" : "0.6.0+git2")
      }
      return status.lastManager(toGet: "0.6.0+git2", installed: installed)
    }
    #expect(last(outdated: "a", "b", "c", "worker") == "a")
    #expect(last(outdated: "b", "c") == "b")
    #expect(last(outdated: "worker") == nil)
    status.nodes[0].version = "0.5.0"
    #expect(last(outdated: "c") == "a", "it has the package, and still runs the earlier daemon")

    let text = MachineUpgrade.Report(version: "0.6.0", stoppedBefore: "a").text
    #expect(text.hasPrefix("stopped before a") && text.contains("To go on") && text.contains("To go back"))
  }

  @Test("a first network avoids the machine's addresses, and fits its link")
  func network() {
    #expect(NetworkSettings(besides: ["10.0.0.1"], node: "10.0.0.1", linkMTU: 9_000) == NetworkSettings())
    let crowded = NetworkSettings(besides: ["172.16.3.4"], node: "172.16.3.4", linkMTU: 1_450)
    #expect(crowded == NetworkSettings(range: "10.200.0.0/16", mtu: 1_400))
  }

  @Test("on one machine a database with two zones is no problem, and the status says what a loss would cost")
  func oneMachine() async {
    let manager = FakeManager()
    var node = NodeDescription(name: "a", zone: "zone-a", address: "10.0.0.1")
    node.runsDatabases = true
    manager.decide(.register(node))
    manager.report(Report(description: node, process: 1, sequence: 1, appliedIndex: 1))
    manager.see { $0.managers.removeLast(2) }
    manager.decide(.deploy(FakeManager.databaseStack()))
    for (epoch, mode) in [Database.Mode.initializing(primary: "a"), .solo(primary: "a")].enumerated() {
      manager.decide(.database(DatabaseStep(database: "plone", expectedEpoch: UInt64(epoch + 1), mode: mode)))
    }
    manager.updateReport(of: "a") {
      $0.databases = [
        DatabaseObservation(
          database: "plone", data: .present(systemIdentifier: 7, timeline: 1, standby: false, shutdown: nil),
          server: .primary(position: LSN(5_000), synchronousStandby: nil, standbys: []), epoch: 3)
      ]
    }
    let status = ViewReader(await manager.view()).status
    #expect(status.databases[0].writable && !status.problems.contains { $0.contains("plone") })
    #expect(status.redundancy?.warning?.contains("all of database plone") == true)
  }
}
