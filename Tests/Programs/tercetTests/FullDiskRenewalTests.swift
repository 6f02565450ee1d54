import ClusterAuthority
import Eventually
import Foundation
import TestTraits
import Testing

@Suite("Certificate renewal on a full disk", .timeLimit(.minutes(3)), .needs("root"), .timed(.clients))
struct FullDiskRenewalTests {
  private func run(_ program: String, _ arguments: String...) async throws {
    let process = try Process.run(URL(filePath: "/usr/bin/\(program)"), arguments: arguments)
    try await eventually { !process.isRunning }
    try #require(process.terminationStatus == 0, "\(program) failed; this test needs root")
  }

  @Test(
    "the new certificate is used at once, the old file stays whole, and it is replaced when there is room")
  func renewal() async throws {
    try await DaemonCluster.run { cluster in
      let disk = cluster.home("small")
      let file = cluster.home("small") + "/manager.pem"
      try FileManager.default.createDirectory(atPath: disk, withIntermediateDirectories: false)
      try await run("mount", "-t", "tmpfs", "-o", "size=256k,mode=700", "tmpfs", disk)
      do {
        try await run("cp", "-a", cluster.home("a") + "/.", disk)
        try await cluster.stop("a")
        try await cluster.start("a", from: "small")
        try await cluster.untilVoters([1, 2, 3])
        try await check(cluster, disk: disk, file: file)
      } catch {
        Issue.record(error)
      }
      try await run("umount", "--lazy", disk)
    }
  }

  private func check(_ cluster: DaemonCluster, disk: String, file: String) async throws {
    func saved() throws -> String { try String(contentsOfFile: file, encoding: .utf8) }
    let old = try saved()
    try Data().write(to: URL(filePath: "\(disk)/filler"))
    let filler = try FileHandle(forWritingTo: URL(filePath: "\(disk)/filler"))
    #expect(throws: (any Error).self) { try filler.write(contentsOf: Data(count: 1 << 20)) }
    let files = try FileManager.default.contentsOfDirectory(atPath: disk).sorted()

    // The failed write is repeated after a twelfth of the lifetime, and the next renewal is due after a half.
    try #require(try await cluster.tercet("authority", "import", cluster.home("authority")).code == 0)
    try #require(try await cluster.tercet("authority", "lifetime", "2m").code == 0)
    try await cluster.untilLogged("No space left on device", by: "a", times: 1)
    try await cluster.untilLogged("certificate was renewed", by: "a", times: 1)
    #expect(try saved() == old)
    #expect(try FileManager.default.contentsOfDirectory(atPath: disk).sorted() == files)

    try filler.truncate(atOffset: 0)
    try await eventually("the certificate is saved", within: .seconds(45)) { try saved() != old }
    #expect(try CertificateDetails(pem: saved()).expiry < Date() + 125)
    try await cluster.stop("a")
    try await cluster.start("a", from: "small")
    try await cluster.untilVoters([1, 2, 3])
  }
}
