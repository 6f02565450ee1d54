import APIDocuments
import Cluster
import StackFile
import Testing

@testable import tercet

@Suite("Checks before a change is submitted")
struct ChangeCheckTests {
  private func stack(web: String = "", database: String = "zones: [a, b]", rest: String = "") throws -> Stack
  {
    try StackFile.parse(
      text:
        "services: {web: {image: i, \(web)}}\nx-databases: {db: {owner: o, password: p, \(database)}}\n\(rest)",
      fileName: "shop.yml", stackName: "shop",
      surroundings: .init(variables: { _ in nil }, readFile: { _ in nil }, directory: "/project")
    ).0
  }

  @Test(
    "a dropped secondary and public clients get one warning, when they are new",
    arguments: [
      ("zones: [a]", "loses its secondary"), ("zones: [a, b], clients: [0.0.0.0/0]", "to 0.0.0.0/0"),
      ("zones: [a, b], clients: ['::/0']", "to ::/0"),
      ("zones: [a, b], clients: [0.0.0.0/1, 128.0.0.0/1]", "to 0.0.0.0/1, 128.0.0.0/1"),
      ("zones: [a, b], clients: [10.1.0.0/16, 10.0.0.0/7]", "to 10.0.0.0/7,"),
    ])
  func databases(keys: String, words: String) throws {
    let new = try stack(database: keys)
    #expect(try new.accessWarnings(replacing: stack()).map { $0.text.contains(words) } == [true])
    #expect(new.accessWarnings(replacing: new).isEmpty)
    #expect(try stack().accessWarnings(replacing: new).isEmpty)
  }

  @Test(
    "a service that leaves its isolation needs --prune",
    arguments: [("[back]", "{}"), ("[back, default]", "{internal: true}"), ("[default]", "{internal: true}")])
  func isolation(networks: String, back: String) throws {
    let isolated = try stack(web: "networks: [back]", rest: "networks: {back: {internal: true}}")
    let open = try stack(web: "networks: \(networks)", rest: "networks: {back: \(back)}")
    #expect(open.openings(replacing: isolated).map { $0.contains("would reach the outside") } == [true])
    #expect(isolated.openings(replacing: open).isEmpty && isolated.openings(replacing: isolated).isEmpty)
  }

  @Test("a port that gets an address has a warning, and one that loses its address needs --prune")
  func ports() throws {
    let open = try stack(web: "ports: ['90:80']")
    let local = try stack(web: "ports: ['127.0.0.1:90:80']")
    #expect(local.accessWarnings(replacing: open).first?.text.contains("only to 127.0.0.1") == true)
    #expect(open.openings(replacing: local).map { $0.contains("would open on all addresses") } == [true])
    #expect(local.openings(replacing: open).isEmpty && open.openings(replacing: open).isEmpty)
    #expect(local.accessWarnings(replacing: nil).isEmpty)
  }

  @Test(
    "only a workstation's path that no node has is refused",
    arguments: [
      ("./static", "ab", true, [0, 1]), ("./static", "ab", false, [1, 0]), ("./static", "b", true, [1, 0]),
      ("./static", "", true, [0, 0]), ("/no/such/path", "ab", true, [1, 0]),
    ])
  func binds(source: String, lacking: String, haveAllAnswered: Bool, counts: [Int]) throws {
    let new = try stack(web: "volumes: ['\(source):/s:ro']")
    let check = BindCheck(from: nil, to: new, directory: "/project")
    let verdict = check.verdict(
      missing: ["a", "b"].map { ($0, lacking.contains($0) ? check.binds.map(\.path) : []) },
      haveAllAnswered: haveAllAnswered)
    #expect([verdict.warnings.count, verdict.refusals.count] == counts)
    #expect(BindCheck(from: new, to: new, directory: "/project").binds.isEmpty)
  }

  @Test("unattended upgrades are read from apt's configuration")
  func unattendedUpgrades() {
    func read(_ lines: [String]) -> [Bool]? {
      NodeInspection.UnattendedUpgrades(aptConfiguration: lines.joined(separator: "\n"))
        .map { [$0.excludesServers, $0.reboots] }
    }
    let on = [#"APT::Periodic::Unattended-Upgrade "1";"#, #"Unattended-Upgrade::Package-Blacklist "";"#]
    let excluded = ["tercetd?$", "docker[.-]", "containerd", "haproxy$", "postgresql-[0-9]"].map {
      "Unattended-Upgrade::Package-Blacklist:: \"\($0)\";"
    }
    #expect(read([#"APT::Periodic::Unattended-Upgrade "0";"#]) == nil)
    #expect(read(on + excluded.dropLast()) == [false, false])
    #expect(read(on + excluded + [#"Unattended-Upgrade::Automatic-Reboot "true";"#]) == [true, true])
  }
}
