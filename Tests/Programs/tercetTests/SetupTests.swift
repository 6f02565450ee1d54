import APIClient
import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import Raft
import Testing

@testable import tercet

@Suite("Setting a machine up and checking it")
struct SetupTests {
  @Test("a move replaces whole addresses only")
  func addressInText() {
    #expect(
      NodeFiles.replacing(
        ["10.0.0.1"], with: "10.0.9.9",
        in: #"a: 10.0.0.1 ["10.0.0.1:7443", 10.0.0.1/32, 10.0.0.11, 110.0.0.1]"#)
        == #"a: 10.0.9.9 ["10.0.9.9:7443", 10.0.9.9/32, 10.0.0.11, 110.0.0.1]"#)
    #expect(
      NodeFiles.replacing(["fd00::1"], with: "fd00::9", in: "a: fd00::1 [fd00::1]:7443 fd00::1:2")
        == "a: fd00::9 [fd00::9]:7443 fd00::1:2")
  }

  @Test("the programs' own command lines give their sections")
  func detection() throws {
    let root = FileManager.default.temporaryDirectory.path + "/tercet-root-\(UUID())"
    defer { try? FileManager.default.removeItem(atPath: root) }
    for (path, text) in [
      "/srv/proxy.cfg": "global\n\tstats socket /srv/admin.sock mode 660\n", "/var/run/docker.sock": "",
      "/usr/lib/postgresql/15/bin/postgres": "", "/usr/lib/postgresql/18/bin/postgres": "",
    ] {
      let file = URL(fileURLWithPath: root + path)
      try FileManager.default.createDirectory(
        at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
      try text.write(to: file, atomically: false, encoding: .utf8)
    }
    let processes = [
      "/usr/sbin/haproxy -Ws -f /srv/proxy.cfg -S /srv/master.sock,mode,600",
      "varnishd -a :6081 -a tercet=127.0.0.1:6083 -T localhost:6082 -S /etc/varnish/secret",
    ].map { $0.components(separatedBy: " ") }
    let found = LocalPrograms(processes: processes, environment: [:], root: root).detect(
      node: "a", dataDirectory: "/data")
    #expect(
      found.compactMap(\.section).joined(separator: "\n") == """
        docker: {socket: "/var/run/docker.sock"}
        haproxy:
          configuration: "/srv/proxy.cfg"
          masterSocket: "/srv/master.sock"
          adminSocket: "/srv/admin.sock"
        postgres: {binaries: /usr/lib/postgresql/15/bin, dataDirectory: "/data-postgres", user: postgres}
        varnish: {name: "a", cli: "127.0.0.1:6082", secret: "/etc/varnish/secret", http: "127.0.0.1:6083"}
        """)
    let empty = LocalPrograms(processes: [], environment: [:], root: root + "/none").detect(
      node: "a", dataDirectory: nil)
    #expect(empty.count == 3 && empty.allSatisfy { $0.section == nil })
  }

  @Test(
    "the oldest installed Postgres from 15 on is chosen, and a client alone does not count",
    arguments: [([17], 17), ([16], 16), ([17, 18], 17), ([9, 14, 17], 17), ([14], nil)] as [([Int], Int?)])
  func postgresVersion(installed: [Int], chosen: Int?) throws {
    let root = FileManager.default.temporaryDirectory.path + "/tercet-root-\(UUID())"
    defer { try? FileManager.default.removeItem(atPath: root) }
    for path in installed.map({ "\($0)/bin/postgres" }) + ["15/bin/psql"] {
      let file = URL(fileURLWithPath: "\(root)/usr/lib/postgresql/\(path)")
      try FileManager.default.createDirectory(
        at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
      try Data().write(to: file)
    }
    let found = LocalPrograms(processes: [], environment: [:], root: root).detect(
      node: "a", dataDirectory: "/d")
    let expected = chosen.map {
      "postgres: {binaries: /usr/lib/postgresql/\($0)/bin, dataDirectory: \"/d-postgres\", user: postgres}"
    }
    #expect(found.first { $0.program == "Postgres" }?.section == expected)
  }

  @Test("a token reads back, with IPv6 too, and does not print its secret")
  func token() throws {
    let secret = String(repeating: "b", count: 32)
    let text = "tercet1_worker_10.0.0.1@7443,fd00::2@8443_\(String(repeating: "a", count: 64))_\(secret)"
    let token = try #require(TokenText(text))
    #expect(
      token.text == text && token.managers.map(\.port) == [7_443, 8_443] && !"\(token)".contains(secret))
    #expect(TokenText(text.replacing("10.0.0.1", with: "example.org")) == nil)
  }

  @Test("the doctor finds a wrong clock, a full disk, a slow fsync, another version and an old certificate")
  func findings() {
    var checkup = Checkup(status: nil, clientVersion: "1", now: 0)
    checkup.samples = ["a", "b", "c"].map {
      Checkup.Sample(
        inspection: NodeInspection(node: $0, version: "1", boot: ""), clockOffset: 0, uncertainty: 1)
    }
    #expect(checkup.findings.allSatisfy { $0.level == .ok })
    var sync = NodeInspection.Sync(directory: "/data")
    sync.milliseconds = 40
    checkup.samples[1].clockOffset = 45_000
    checkup.samples[1].inspection.disks = [.init(use: "manager", freeBytes: 1, sizeBytes: 100)]
    checkup.samples[1].inspection.syncs = [sync]
    checkup.samples[1].inspection.version = "2"
    checkup.samples[1].inspection.certificateExpiresMilliseconds = 86_400_000
    let problems = checkup.findings.filter { $0.level != .ok }
    #expect(
      problems.map { "\($0.check) \($0.level)" } == [
        "clocks error", "disks error", "fsync warning", "versions warning", "certificates warning",
      ])
    #expect(problems.allSatisfy { $0.remedy != nil && $0.message.contains("b ") })
  }

  @Test("the doctor distinguishes this version from the last release, and apt orders it above that")
  func releasedVersion() {
    var checkup = Checkup(status: nil, clientVersion: Release.version, now: 0)
    checkup.samples = [("a", Release.version), ("b", "0.5.0")].map { node, version in
      Checkup.Sample(
        inspection: NodeInspection(node: node, version: version, boot: ""), clockOffset: 0, uncertainty: 1)
    }
    let finding = checkup.findings.first { $0.check == .versions }
    #expect(finding?.level == .warning)
    #expect(finding?.message.contains("a \(Release.version), b 0.5.0") == true)
    // dpkg compares these numbers before the `+git` suffix that `deploy/package` adds.
    let numbers = Release.version.split(separator: ".").compactMap { Int($0) }
    #expect(numbers.count == 3 && [0, 5, 0].lexicographicallyPrecedes(numbers))
  }

  @Test("certificates and the core agree on where workers' numbers begin")
  func workerNumbers() { #expect(PeerIdentity.firstWorkerID == NodeID.firstWorker) }
}
