import Cluster
import StackFile
import Testing
import Timing

@Suite("A volume's x-backup")
struct VolumeBackupTests {
  /// The volume is on line 2.
  private func text(_ volume: String, mount: String = "data:/data") -> String {
    """
    volumes:
      data: {\(volume)}
    secrets:
      key: {external: true}
    services:
      zeo: {image: i, volumes: ['\(mount)']}
      pack: {image: i, deploy: {mode: replicated-job, labels: [tercet.backup-first=shop/data]}}
    """
  }

  @Test("it has a database's keys and defaults, and keys of its own")
  func whole() throws {
    let keys = """
      repository: /mnt/backups, passphrase_secret: key, profile: zodb, service: zeo, before: lock --all, \
      after: [unlock], check: [fsck, /data], time_limit: 1m, not_during: pack
      """
    var settings = try BackupSettings(
      repository: "/mnt/backups", schedule: Schedule("0 2 * * *"), drill: Schedule("0 4 * * 0"))
    settings.passphraseSecret = "key"
    var expected = VolumeSpecification(name: "data", source: "shop_data", backup: settings)
    expected.procedure.profile = .zodb
    expected.procedure.service = "zeo"
    expected.procedure.before = ["lock", "--all"]
    expected.procedure.after = ["unlock"]
    expected.procedure.check = ["fsck", "/data"]
    expected.procedure.excludedJobs = ["pack"]
    expected.procedure.timeLimit = .seconds(60)
    let bound = "driver_opts: {type: none, o: bind, device: /srv/data}"
    #expect(try parse(text("\(bound), x-backup: {\(keys)}")).0.volumes == [expected])
  }

  @Test("a disposable volume has no backup")
  func disposable() throws {
    let stack = try parse(file("volumes: ['cache:/cache']", rest: "volumes:\n  cache: {x-disposable: true}"))
      .0
    #expect(stack.volumes == [VolumeSpecification(name: "cache", source: "shop_cache", backup: nil)])
  }

  @Test(
    "a mistake is an error at the volume",
    arguments: [
      "x-backup: {repository: /a, full_every: 1d}", "x-backup: {repository: /a, profile: sqlite}",
      "x-backup: {repository: /a, service: other}", "x-backup: {repository: /a, not_during: [zeo]}",
      "x-backup: {repository: /a, database: none}", "x-backup: {repository: /a, stop: true, before: lock}",
      "x-backup: {repository: /a, time_limit: 48h}", "x-backup: {repository: /a}, x-disposable: true",
      "x-backup: {repository: /a}, driver: rexray", "x-backup: {repository: /a}, name: 'v{{.Task.Slot}}'",
      "x-backup: {repository: /a}, driver_opts: {type: nfs, o: addr=10.0.0.1, device: ':/data'}",
      "x-backup: {repository: /a, service: pack, check: fsck}",
    ])
  func mistakes(_ volume: String) {
    #expect(diagnostics(text(volume)).map { "\($0.severity) \($0.line)" } == ["error 2"])
  }

  @Test("a volume that no service writes to, and a job's label for one without backups, are errors")
  func unused() {
    #expect(diagnostics(text("x-backup: {repository: /a}", mount: "data:/data:ro")).map(\.line) == [2])
    #expect(diagnostics(text("x-disposable: true")).map(\.message).first?.contains("names no volume") == true)
  }
}
