import APIDocuments
import Cluster
import Foundation
import TestTraits
import Testing

@testable import tercet

@Suite("The needs of roles and stacks", .timed(.clients))
struct ProgramNeedTests {
  private func stack(repository: String = "/backups", provider: String = "rfc2136") throws -> Stack {
    let backup = BackupSettings(repository: repository, schedule: try Schedule("@daily"))
    var stack = Stack(name: "shop", databases: [DatabaseSpecification(name: "db", zones: ["a"], owner: "db")])
    stack.databases[0].backup = backup
    stack.volumes = [
      VolumeSpecification(name: "cache", source: "shop_cache", backup: nil),
      VolumeSpecification(name: "files", source: "shop_files", backup: backup),
    ]
    stack.certificates = [
      CertificateSpecification(name: "own", domains: ["a.test"], email: ""),
      CertificateSpecification(
        name: "site", domains: ["b.test"], email: "", directory: "https://issuer.test"),
    ]
    stack.certificates?[1].dns = DNSChallenge(provider: provider)
    return stack
  }

  private func messages(_ stack: Stack, inZone zone: String = "a", _ helpers: [NodeInspection.Helper]?)
    -> [String]
  {
    var inspection = NodeInspection(node: "n", version: "1", boot: "")
    inspection.helpers = helpers
    return inspection.shortfalls(for: ProgramNeed.all(of: stack, inZone: zone)).map(\.message)
  }

  @Test("each role gets the programs of its features")
  func roles() {
    let witness = HostProgram.all(isManager: true, runsTasks: false, runsDatabases: false, runsCache: false)
    #expect(witness == [.nftables, .lego, .curl, .authorities])
    let worker = HostProgram.all(isManager: false, runsTasks: true, runsDatabases: false, runsCache: false)
    #expect(
      HostProgram.allCases.filter { !worker.contains($0) } == [
        .varnish, .postgres, .pgbackrest, .juicefs, .lego, .curl,
      ])
  }

  @Test("a missing program is named only where the stack needs it")
  func missing() throws {
    let stack = try stack()
    let none = [HostProgram.pgbackrest, .restic, .rsync, .lego].map {
      NodeInspection.Helper($0, isInstalled: false)
    }
    let expected = [
      "n lacks pgBackRest, which is needed for the backups of database db",
      "n lacks restic, which is needed for the backups of volume files",
      "n lacks lego, which is needed for the certificate site",
    ]
    #expect(messages(stack, none) == expected)
    #expect(messages(stack, inZone: "b", none) == Array(expected[1...]))
    #expect(messages(Stack(name: "plain"), none).isEmpty)
    #expect(messages(stack, nil).isEmpty)
  }

  @Test("a feature can need a later version than Debian's")
  func versions() throws {
    func helpers(_ pgbackrest: String?, _ lego: String?) -> [NodeInspection.Helper] {
      [
        .init(.pgbackrest, isInstalled: true, version: pgbackrest),
        .init(.lego, isInstalled: true, version: lego),
      ]
    }
    let plain = try stack(repository: "s3://bucket/a.b")
    #expect(messages(plain, helpers("2.45", "4.9.1")).isEmpty)
    let special = try stack(repository: "s3://my.bucket/a", provider: "hetzner")
    #expect(
      messages(special, helpers("2.55.1", "4.9.1")) == [
        "n has pgBackRest 2.55.1, and 2.58 or later is needed for the dots in the bucket name of database db",
        "n has lego 4.9.1, and 4.27 or later is needed for the provider hetzner of certificate site",
      ])
    #expect(messages(special, helpers("2.58.0", "5.0")).isEmpty)
    #expect(messages(special, helpers(nil, "4.27")).isEmpty)
  }

  @Test("the doctor warns once of a needed program, and only mentions an unused one")
  func doctor() {
    var inspection = NodeInspection(node: "a", version: "1", boot: "")
    inspection.programs = [ProgramVersion(.restic, error: "restic is not installed")]
    inspection.helpers = [.init(.restic, isInstalled: false), .init(.rsync, isInstalled: false)]
    inspection.needs = [ProgramNeed(.restic, for: "a backup")]
    var checkup = Checkup(status: nil, clientVersion: "1", now: 0)
    checkup.samples = [Checkup.Sample(inspection: inspection, clockOffset: 0, uncertainty: 1)]
    #expect(
      checkup.findings.filter { $0.check == .programs }.map { "\($0.level) \($0.message)" } == [
        "ok a would need rsync for volume moves and sharing; `tercet machine upgrade` installs that",
        "warning a lacks restic, which is needed for a backup",
      ])
  }

  @Test("each machine gets the packages of its architecture")
  func architectures() async throws {
    let path = FileManager.default.temporaryDirectory.path + "/tercet-packages-\(UUID())"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: path) }
    func add(_ names: String...) throws {
      for name in names { try name.write(toFile: "\(path)/\(name).deb", atomically: false, encoding: .utf8) }
    }
    func survey(_ architecture: String) -> MachineSurvey {
      MachineSurvey(Facts(Array("architecture=\(architecture)".utf8)), now: 0)
    }
    try add("tercet_1_amd64", "tercetd_1_amd64", "tercetd_2_arm64")
    #expect(throws: CommandFailure.self) { try PackageSource.directory(at: path) }
    try add("tercet_2_arm64")
    let source = try PackageSource.directory(at: path)
    #expect(try await source.versions(for: .local, survey("amd64")) == ["1"])
    #expect(try await source.versions(for: .local, survey("arm64")) == ["2"])
    #expect(try await source.file(of: "tercetd", "2", for: "arm64") == Array("tercetd_2_arm64".utf8))
    let failure = await #expect(throws: CommandFailure.self) {
      try await source.versions(for: .local, survey("riscv64"))
    }
    #expect(
      failure?.message?.contains("is riscv64, and the packages in \(path) are for amd64, arm64") == true)
    try add("tercet_2_amd64", "tercetd_2_amd64")
    #expect(throws: CommandFailure.self) { try PackageSource.directory(at: path) }
  }

  @Test("an ingress address needs a common link or a provider's job")
  func ingress() {
    var stack = Stack(name: "shop", services: [Service(name: "job", template: TaskTemplate(image: "job"))])
    stack.ingress = Ingress(addresses: ["2001:db8::1/64", "192.0.2.10/24"])
    let apart = ["192.0.2.11", "198.51.100.12"]
    #expect(stack.ingressWarning(among: apart)?.hasPrefix("the node at 198.51.100.12 is outside") == true)
    for nodes in [["192.0.2.11", "192.0.2.12"], ["10.0.1.1", "10.0.2.1"], ["198.51.100.12"]] {
      #expect(stack.ingressWarning(among: nodes) == nil)
    }
    var linked = stack
    linked.ingress?.interface = "vlan4000"
    #expect(linked.ingressWarning(among: apart) == nil)
    stack.services[0].job = Job()
    stack.services[0].job?.runsAfterIngressMove = true
    #expect(stack.ingressWarning(among: apart) == nil)
  }
}
