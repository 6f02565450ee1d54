import Cluster
import Testing
import Timing
import WireFormat

/// A cluster whose nodes store their exports in a list.
private struct Site {
  var replica = Replica(withRolesAt: .current)
  var exports: [ExportRecord] = []
  var seconds: Int64

  /// Clusters that begin at different times have different histories.
  init(at seconds: Int64 = 1_000) {
    self.seconds = seconds
    replica.accept(.register(described("b")))
  }

  var backup: ClusterBackup { replica.state.clusterBackup }
  var newest: String { exports.last?.name ?? "" }

  static func settings(_ repository: String = "/backups", keeping count: Int? = nil) throws -> BackupSettings
  {
    var settings = BackupSettings(repository: repository, schedule: try Schedule("@daily"))
    settings.passphrase = "only admins know it"
    if let count {
      settings.retention = count
      settings.isRetentionInDays = false
    }
    return settings
  }

  @discardableResult
  mutating func apply(_ change: ClusterBackupChange) -> Outcome {
    seconds += 1
    return replica.apply(
      Proposal(
        request: nil, origin: "operator/ana", wallClockMilliseconds: seconds * 1_000,
        intent: .clusterBackup(change))
    ).outcome
  }

  /// Does the node's work, and ends the run.
  @discardableResult
  mutating func complete(_ late: ExportJob? = nil) throws -> BackupOutcome.Verdict {
    let job = try #require(late ?? ExportJob(replica.state))
    var outcome = BackupOutcome(.succeeded, "stored")
    switch job.admission(among: exports, hasUnreadable: false, label: job.run.token) {
    case .refused(let refusal): outcome = refusal
    case .stored: break
    case .store(let record):
      exports = (exports + [record]).sorted { $0.position < $1.position }
      exports.removeAll(where: job.expired(among: exports, after: record).contains)
    }
    apply(.finish(token: job.run.token, outcome))
    return outcome.verdict
  }

  @discardableResult
  mutating func enable(keeping count: Int? = nil, startsOver: Bool = false) throws -> BackupOutcome.Verdict {
    apply(.enable(try Self.settings(keeping: count), startsOver: startsOver))
    return try complete()
  }

  @discardableResult
  mutating func export() throws -> BackupOutcome.Verdict {
    apply(.run(.begin(BackupRequest(.backup))))
    return try complete()
  }
}

@Suite("The cluster's own backup")
struct ClusterBackupTests {
  private var site = Site()

  @Test("a change awaits an export, also during a run; other entries do not")
  mutating func changes() throws {
    site.replica.accept(.deploy(shop()))
    try site.enable()
    site.replica.accept(.drain(node: "b"), .health(node: "b", .lost))
    site.replica.apply(.deploy(shop()))
    #expect(!site.backup.backups.lacksBackup)
    let changes: [Intent] = [
      .scale(shopWeb, replicas: 3), .deploy(shop(template("web:2"))), .settings(.tolerance(.longest)),
      .settings(.values([Setting("accessLog", "off")])),
      .label(LabelChange(node: "a", set: [Setting("disk", "ssd")])),
      .remove(stack: "shop"),
    ]
    for change in changes {
      site.apply(.run(.begin(BackupRequest(.backup))))
      site.replica.accept(change)
      #expect(try State(decoding: site.replica.state.encoded()) == site.replica.state)
      try site.complete()
      #expect(site.backup.backups.lacksBackup, "\(change.summary)")
      try site.export()
      #expect(!site.backup.backups.lacksBackup)
    }
  }

  @Test("settings that fail leave the former ones in force")
  mutating func trial() throws {
    try site.enable()
    let before = site.backup
    site.apply(.enable(try Site.settings("/mistyped"), startsOver: false))
    let run = try #require(site.backup.backups.run)
    site.apply(.finish(token: run.token, BackupOutcome(.failed, "no such directory")))
    #expect(site.backup.settings == before.settings && site.backup.backups == before.backups)
    #expect(site.backup.rejection?.id == run.id && site.backup.candidate == nil)
    #expect(try site.export() == .succeeded)
  }

  @Test("no deployer changes it, and its passphrase is in no secret, stack or history")
  mutating func deployers() throws {
    var settings = try Site.settings()
    try site.enable()
    for name in ["ci", "root"] {
      for change in [ClusterBackupChange.enable(settings, startsOver: true), .disable, .run(.cancel)] {
        #expect(site.replica.apply(.clusterBackup(change), by: name).isRefused)
      }
    }
    #expect(!"\(site.replica.state.history)".contains(settings.passphrase))
    #expect(KnownSecrets(site.replica.state).values().contains(settings.passphrase))
    settings.secretKeySecret = "shop_key"
    #expect(site.apply(.enable(settings, startsOver: false)).isRefused)
    settings.secretKeySecret = nil
    settings.passphrase = ""
    #expect(site.apply(.enable(settings, startsOver: false)).isRefused)
  }

  @Test("a new cluster of the same name writes only after --start-over, and expires nothing of the old one")
  mutating func newCluster() throws {
    try site.enable()
    try site.export()
    var new = Site(at: 10)
    new.exports = site.exports
    #expect(try new.enable() == .foreignRepository)
    #expect(new.apply(.inherit(try Site.settings(), after: site.newest)) == .unchanged)
    #expect(new.exports == site.exports && !new.backup.isActive)
    try new.enable(keeping: 1, startsOver: true)
    try new.export()
    #expect(Array(new.exports.dropLast()) == site.exports && new.exports.last?.history == new.backup.history)
    site.exports = new.exports
    #expect(try site.export() == .foreignRepository)
  }

  @Test("a recovered cluster follows its predecessor only after the confirmation")
  mutating func recovered() throws {
    try site.enable()
    var new = Site(at: 2_000)
    new.exports = site.exports
    new.replica.accept(.settings(.recovery(.rehearsal)))
    #expect(new.apply(.inherit(try Site.settings(), after: site.newest)) == .accepted)
    #expect(new.apply(.run(.begin(BackupRequest(.backup)))).isRefused)
    new.replica.accept(.settings(.recovery(.confirmed)))
    try new.export()
    #expect(new.exports.map(\.history) == [site.backup.history, new.backup.history])
  }

  @Test("a rehearsal tells the old cluster's repository and passphrase from new ones, until its confirmation")
  mutating func recoveredKeys() throws {
    let old = try Site.settings()
    var moved = try Site.settings("/elsewhere")
    site.replica.accept(.settings(.recovery(.rehearsal)))
    #expect(site.replica.state.recoveredKeys(in: old) == nil)
    site.apply(.inherit(old, after: "export"))
    #expect(site.replica.state.recoveredKeys(in: old) == ["repository", "passphrase"])
    #expect(site.replica.state.recoveredKeys(in: moved) == ["passphrase"])
    moved.passphrase = "a new one"
    #expect(site.replica.state.recoveredKeys(in: moved) == [])
    site.replica.accept(.settings(.recovery(.confirmed)))
    #expect(site.replica.state.recoveredKeys(in: old) == nil)
  }

  @Test("a rehearsal that is confirmed after the live cluster has gone on does not displace it")
  mutating func staleRehearsal() throws {
    try site.enable()
    var new = Site(at: 2_000)
    new.replica.accept(.settings(.recovery(.rehearsal)))
    new.apply(.inherit(try Site.settings(), after: site.newest))
    try site.export()
    new.exports = site.exports
    new.replica.accept(.settings(.recovery(.confirmed)))
    #expect(try new.export() == .foreignRepository)
  }

  @Test("a reverted cluster does not displace its later exports, however often it tries")
  mutating func reverted() throws {
    try site.enable()
    let snapshot = site.replica
    try site.export()
    site.replica = snapshot
    for _ in 0..<3 {
      site.apply(.run(.begin(BackupRequest(.backup))))
      site.apply(.run(.cancel))
    }
    for _ in 0..<3 { #expect(try site.export() == .foreignRepository) }
    #expect(try site.enable(startsOver: true) == .succeeded)
  }

  @Test("a node that has lost its run stores nothing after its successor", arguments: [false, true])
  mutating func overtaken(startsOver: Bool) throws {
    site.apply(.enable(try Site.settings(), startsOver: startsOver))
    let late = try #require(ExportJob(site.replica.state))
    site.apply(.reassign(token: late.run.token, node: "b"))
    try site.complete()
    try site.complete(late)
    #expect(site.exports.count == 1 && site.backup.backups.lastBackup?.node == "b")
  }

  @Test("an emptied repository fails the backup on each node in turn")
  mutating func emptied() throws {
    try site.enable()
    site.exports = []
    for node in ["a", "b", "a"] {
      #expect(try site.export() == .failed)
      #expect(site.backup.backups.lastBackup?.node == node)
    }
  }

  @Test("a flood of changes neither fills the repository nor expires an earlier day's last export")
  mutating func retention() throws {
    try site.enable()
    let first = site.exports[0]
    site.seconds += 86_400
    for _ in 0..<ExportJob.recentExports + 5 { try site.export() }
    #expect(site.exports.count == ExportJob.recentExports + 1 && site.exports[0] == first)
    site.seconds += 15 * 86_400
    try site.export()
    #expect(site.exports.count == 2)
  }
}
