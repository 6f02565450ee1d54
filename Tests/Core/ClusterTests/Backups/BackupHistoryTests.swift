import Cluster
import Testing

extension BackupHistory {
  /// Full backups that ended at these seconds, labelled `STANZA@SECOND`.
  fileprivate init(
    _ stanza: String, of cluster: String?, at times: Int64..., until: Int64? = nil,
    from origin: String? = nil,
    passed: Int64? = nil
  ) {
    self.init(
      stanza: stanza, cluster: cluster, restoredFrom: origin,
      backups: times.map {
        .init(label: "\(stanza)@\($0)", isFull: true, ended: $0, hasPassedDrill: $0 == passed)
      })
    lastWritten = until ?? lastWritten
  }
}

extension BackupWork {
  /// Of a database in the cluster `new`, with a retention of two full backups.
  fileprivate init(_ kind: BackupRequest.Kind, stanza: String? = nil, exported: BackupOwner? = nil) throws {
    var specification = DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "ana")
    var settings = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    settings.stanza = stanza
    settings.retention = 2
    settings.isRetentionInDays = false
    specification.backup = settings
    self.init(token: "1", request: BackupRequest(kind), specification: specification)
    owners =
      [BackupOwner(cluster: "new", stanzas: [stanza].compactMap(\.self))] + [exported].compactMap(\.self)
    ownsRepository = stanza != nil
  }

  /// The chosen stanza, or `?` and the candidates.
  fileprivate func answer(_ histories: BackupHistory...) -> String {
    switch choose(among: histories) {
    case .history(let stanza): stanza
    case .ambiguous(let candidates): "? " + candidates.map(\.stanza).joined(separator: " ")
    case .onlyEarlier(let stanza): "earlier \(stanza)"
    case .noBackup: "none"
    }
  }
}

@Suite("The history that a restore reads")
struct HistoryChoiceTests {
  private let export = BackupOwner(cluster: "prod", stanzas: ["p1"])
  private let production = BackupHistory("p1", of: "prod", at: 10, until: 100)
  private let staging = BackupHistory("s1", of: "staging", at: 50, 200, from: "p1/p1@10")

  @Test("after an import it is the exported database's, although a staging system has the newest backup")
  func imported() throws {
    #expect(try BackupWork(.restore, exported: export).answer(production, staging) == "p1")
  }

  @Test("a history that the exported cluster began after the export replaces the one that the export names")
  func staleExport() throws {
    let later = BackupHistory("p2", of: "prod", at: 110, until: 150)
    #expect(try BackupWork(.restore, exported: export).answer(production, later, staging) == "p2")
  }

  @Test("a history that may continue the exported one is not passed over", arguments: ["second", nil])
  func successor(cluster: String?) throws {
    let next = BackupHistory("n1", of: cluster, at: 110, from: cluster.map { _ in "p1/p1@10" })
    var work = try BackupWork(.restore, exported: export)
    #expect(work.answer(production, next) == "? n1 p1")
    work.request.targetMilliseconds = 90_000
    #expect(work.answer(production, next) == "p1")
  }

  @Test("two histories that were written at once under one cluster's name are not told apart")
  func clonedMachines() throws {
    let clone = BackupHistory("c1", of: "prod", at: 50)
    #expect(try BackupWork(.restore, exported: export).answer(production, clone) == "? c1 p1")
  }

  @Test("another cluster's history never stands in for a missing or unreadable one")
  func missing() throws {
    var damaged = BackupHistory("p2", of: nil)
    damaged.isUnreadable = true
    let work = try BackupWork(.restore, exported: export)
    #expect(work.answer(staging) == "? s1" && work.answer(production, damaged) == "? p1 p2")
    #expect(try BackupWork(.restore, stanza: "n1").answer(staging) == "? s1")
  }

  @Test("without an export, only a repository with one writer needs no choice")
  func withoutExport() throws {
    let work = try BackupWork(.restore)
    #expect(work.answer(production, BackupHistory("p2", of: "prod", at: 110)) == "p2")
    #expect(work.answer(production, staging) == "? s1 p1" && work.answer() == "none")
  }

  @Test("histories of earlier releases are taken if there is one, or if the export names one")
  func unlabelled() throws {
    let first = BackupHistory("p1", of: nil, at: 10, until: 100)
    let second = BackupHistory("s1", of: nil, at: 50)
    let old = try BackupWork(.restore, exported: BackupOwner(cluster: "prod", stanzas: []))
    #expect(old.answer(first) == "p1" && old.answer(first, second) == "? s1 p1")
    let named = try BackupWork(.restore, exported: export)
    #expect(named.answer(first, second) == "p1" && named.answer(second) == "? s1")
  }

  @Test("an operator chooses by history or by label")
  func chosen() throws {
    var work = try BackupWork(.restore, exported: export)
    work.request.history = "s1"
    #expect(work.answer(production, staging) == "s1" && work.answer(production) == "none")
    work.request.history = nil
    work.request.label = "s1@50"
    #expect(work.answer(production, staging) == "s1")
  }

  @Test("a database with backups reads its own, and its ancestor's only for earlier times")
  func live() throws {
    let own = BackupHistory("n1", of: "new", at: 120)
    var work = try BackupWork(.restore, stanza: "n1", exported: export)
    #expect(work.answer(production, own, staging) == "n1" && work.answer(production, staging) == "earlier p1")
    work.request.targetMilliseconds = 90_000
    #expect(work.answer(production, own, staging) == "p1")
  }
}

@Suite("The backups that expire")
struct BackupExpiryTests {
  private var work: BackupWork

  init() throws { work = try BackupWork(.backup, stanza: "n") }

  private func expiry(_ histories: BackupHistory...) -> BackupExpiry {
    work.expiry(among: histories, now: 10 * 86_400)
  }

  @Test(
    "the newest backup that passed a drill outlives the retention, and no other does",
    arguments: [(nil, ["n@1", "n@2"]), (1, ["n@2"]), (2, ["n@1"]), (3, ["n@1", "n@2"])]
      as [(Int64?, [String])])
  func proven(passed: Int64?, expired: [String]) {
    let result = expiry(BackupHistory("n", of: "new", at: 1, 2, 3, 4, passed: passed))
    #expect(result.labels == expired && (result.note != nil) == (expired.count == 1))
  }

  @Test("a differential backup that passed keeps its full one, also if only the log knows of the drill")
  mutating func differential() {
    var history = BackupHistory("n", of: "new", at: 1, 2, 3, 4, 5, passed: 1)
    history.backups[2].isFull = false
    work.provenLabel = "n@3"
    #expect(expiry(history).labels == ["n@1"])
  }

  @Test("after a failed drill, nothing expires before one has passed")
  mutating func neverProven() {
    work.hasFailedDrill = true
    #expect(expiry(BackupHistory("n", of: "new", at: 1, 2, 3)).labels == [])
    #expect(expiry(BackupHistory("n", of: "new", at: 1, 2, 3, passed: 2)).labels == ["n@1"])
  }

  @Test(
    "former stanzas expire with the first backup, except the one with the proven backup, and no other cluster's"
  )
  mutating func formerStanzas() {
    work.formerStanzas = ["f", "g"]
    let first = BackupHistory("f", of: "new", at: 1, passed: 1)
    let second = BackupHistory("g", of: "new", at: 2)
    let other = BackupHistory("s", of: "staging", at: 9, passed: 9)
    #expect(expiry(first, second, other, BackupHistory("n", of: "new", at: 3, 4)).stanzas == [])
    #expect(expiry(first, second, other, BackupHistory("n", of: "new", at: 3, 4, 5)).stanzas == ["g"])
    #expect(
      expiry(first, second, BackupHistory("n", of: "new", at: 3, 4, 5, passed: 4)).stanzas == ["f", "g"])
  }

  @Test("a retention in days keeps the last full backup before it")
  mutating func days() {
    work.specification.backup?.isRetentionInDays = true
    #expect(expiry(BackupHistory("n", of: "new", at: 86_400, 7 * 86_400, 9 * 86_400)).labels == ["n@86400"])
    #expect(expiry(BackupHistory("n", of: "new", at: 86_400, 9 * 86_400)).labels == [])
  }
}

@Suite("A database's backups and its volumes' points")
struct NeededPointTests {
  @Test("the retention keeps the backup and the history of a needed point")
  func retention() throws {
    var work = try BackupWork(.backup, stanza: "now")
    work.formerStanzas = ["old"]
    let histories = [
      BackupHistory("old", of: "new", at: 1), BackupHistory("now", of: "new", at: 10, 20, 30, 40, 50),
    ]
    work.neededPoints = [("old", 2_000), ("now", 30_500)].map {
      RestorePoint(milliseconds: $1, record: .init(stanza: $0, name: "p", timeline: 1, position: LSN(1)))
    }
    let expiry = work.expiry(among: histories, now: 60)
    #expect(expiry.labels == ["now@10", "now@30"] && expiry.stanzas.isEmpty && expiry.note != nil)
  }

  @Test("the end of the WAL stands in for a volume's time only if the database left no later trace")
  func earlyEnd() throws {
    var work = try BackupWork(.restore, exported: BackupOwner(cluster: "old", stanzas: ["one"]))
    func mayEnd(beside others: BackupHistory...) -> Bool {
      work.mayEndEarly(
        in: "one", afterBackupEnded: 10, among: [BackupHistory("one", of: "old", at: 10)] + others)
    }
    #expect(!mayEnd())
    work.request.aim(at: RestorePoint(milliseconds: 20_000))
    #expect(mayEnd(beside: BackupHistory("two", of: "staging", at: 30)))
    #expect(!mayEnd(beside: BackupHistory("two", of: "old", at: 30)))
    work.formerStanzas = ["one"]
    #expect(!mayEnd())
  }
}
