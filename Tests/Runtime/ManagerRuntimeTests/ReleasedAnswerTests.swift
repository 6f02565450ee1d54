import APIDocuments
import ClusterAuthority
import Foundation
import Manager
import Raft
import ReleaseFixtures
import ServerSupport
import TestTraits
import Testing
import WireFormat

@testable import Cluster

/// The API's answers are made anew from the stored state, and compared with the release's own, key by key.
private struct NewAnswers {
  let release: ReleaseFixture
  let store: ReleasedStore
  let reader: ViewReader

  /// These keys come from the nodes' reports, from Raft or from the clock, or are free text.
  private static let notStored: Set = [
    "unconfirmedMilliseconds", "leader", "term", "commitIndex", "managers", "nextManagerID", "problems",
    "nodes.isLeader", "nodes.problems", "nodes.reportAgeMilliseconds", "network.nodes.reaches",
    "services.serving", "services.converged", "services.tasks.phase", "services.tasks.message",
    "services.job.problems", "jobs.problems", "databases.writable", "databases.replicated",
    "databases.servers", "databases.summary", "databases.backup.running.progress", "transitions.summary",
    "caches.reachable", "caches.position", "caches.lag", "caches.bans", "caches.counts",
    "caches.staleMilliseconds", "tokens.purpose", "databases.backup.confirmedSegment", "ingresses.held",
    "network.nodes.dataPath", "visitors", "problemDetails", "network.nodes.mtu", "network.nodes.encrypted",
    "redundancy", "routes.pendingNodes", "caches.staleSinceMilliseconds", "receipt",
  ]

  init(_ release: ReleaseFixture) async throws {
    self.release = release
    store = try await ReleasedStore(release)
    let state = try store.finalState()
    let time = try #require(state.history.records(after: 0).last).wallClockMilliseconds
    reader = ViewReader(
      ClusterView(
        node: "c", leadership: Leadership(term: 0, leader: nil, isLeader: false), commitIndex: 0,
        managers: [],
        state: state, reports: [], isCurrent: true, wallClockMilliseconds: time))
  }

  func expectSame(_ document: some Encodable, as name: String) throws {
    let changed = try release.differences(of: document, from: name, ignoring: Self.notStored)
    #expect(changed == [], "\(name).json")
  }

  var state: State { reader.state }
  var snapshot: State { get throws { try State(decoding: store.restored.snapshot.state) } }

  var intentsAfterSnapshot: [Intent] {
    get throws {
      try store.restored.entries.filter { $0.index > store.restored.snapshot.position.index }.compactMap {
        guard case .command(let bytes) = $0.payload else { return nil }
        return try Proposal(decoding: bytes).intent
      }
    }
  }
}

@Suite("The state that a release stored gives the answers that it gave", .timed(.servers))
struct ReleasedAnswerTests {
  @Test(
    "the snapshot holds every kind of resource, and later entries change each",
    arguments: ReleaseFixture.sinceLevel7)
  func coverage(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let snapshot = try answers.snapshot
    let state = answers.state
    #expect(snapshot.jobs.count >= 3 && snapshot.jobs != state.jobs)
    #expect(snapshot.secrets.count >= 3 && snapshot.secrets != state.secrets)
    #expect(snapshot.access.workers.count == 1 && snapshot.access.authorityKey != nil)
    #expect(snapshot.access.operators.count == (release.featureLevel >= 12 ? 3 : 2))
    #expect(snapshot.access.operators != state.access.operators)
    #expect(snapshot.network?.isActive == true && snapshot.network != state.network)
    #expect(snapshot.purgers.count == (release.featureLevel >= 12 ? 2 : 1))
    let backups = try #require(snapshot.databases["shop"]).backups
    #expect(backups.lastGoodBackup != nil && backups.lastGoodDrill != nil)
    #expect(backups.lastGoodBackup != state.databases["shop"]?.backups.lastGoodBackup)
  }

  @Test(
    "so it is with the resources of feature level 8, and the database has a history",
    arguments: ReleaseFixture.since(.level8))
  func coverageOfLevel8(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let snapshot = try answers.snapshot
    let state = answers.state
    #expect(snapshot.ingresses["edge"]?.holder != nil)
    #expect(snapshot.ingresses["edge"]?.holder != state.ingresses["edge"]?.holder)
    #expect(snapshot.certificates["edge/site"]?.issued != nil)
    #expect(snapshot.certificates["edge/site"]?.issued != state.certificates["edge/site"]?.issued)
    #expect(snapshot.oneOffs.count == 1 && state.oneOffs.count == 2)
    #expect(snapshot.stacks.contains("docker-services"))
    let before = try #require(snapshot.databases["shop"])
    let after = try #require(state.databases["shop"])
    #expect(before.transitions.contains { $0.reason == .primaryHung })
    #expect(after.transitions.count > before.transitions.count)
  }

  @Test("so it is with those of feature level 9", arguments: ReleaseFixture.since(.level9))
  func coverageOfLevel9(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let snapshot = try answers.snapshot
    let state = answers.state
    let before = try #require(snapshot.volumes["store/data"])
    let after = try #require(state.volumes["store/data"])
    #expect(before.backups.lastGoodBackup != nil && before.backups.lastGoodDrill != nil)
    #expect(before.backups.lastGoodBackup != after.backups.lastGoodBackup)
    #expect(snapshot.storage.holder(of: before) != state.storage.holder(of: after))
    let web = ServiceName(stack: "store", service: "web")
    #expect(snapshot.services[web]?.specification.updateCommands != nil)
    #expect(snapshot.services[web]?.revision != state.services[web]?.revision)
    #expect(snapshot.network?.internalNetworks.count == 1)
    let solo = ObjectName.service(ServiceName(stack: "docker-services", service: "solo"))
    let document = try #require(snapshot.record(of: solo)?.document)
    #expect(!document.text.contains("edited"))
    #expect(state.record(of: solo)?.document?.text.contains("edited") == true)
    for node in ["a", "b", "c"] { #expect(snapshot.nodes[node]?.description.guardKey.isEmpty == false) }
    #expect(snapshot.databases["shop"]?.lineage.acknowledged != nil)
  }

  @Test("so it is with those of feature level 10", arguments: ReleaseFixture.since(.level10))
  func coverageOfLevel10(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let snapshot = try answers.snapshot
    let state = answers.state
    let web = ServiceName(stack: "wiki", service: "web")
    #expect(snapshot.services[web]?.specification.routes.count == 1)
    #expect(state.services[web]?.specification.routes.count == 2)
    #expect(snapshot.certificates["wiki/wiki.shop.test"]?.issued != nil)
    let database = try #require(snapshot.databases["wiki"]).specification
    #expect(database.hasSetup && database != state.databases["wiki"]?.specification)
    #expect(snapshot.localVolumes.count >= 3 && snapshot.localVolumes != state.localVolumes)
    let point = try #require(snapshot.volumes["wiki/uploads"]?.backups.lastGoodBackup?.outcome.restorePoint)
    #expect(point != state.volumes["wiki/uploads"]?.backups.lastGoodBackup?.outcome.restorePoint)
  }

  @Test(
    "so it is with the routes and rollouts of feature level 11", arguments: ReleaseFixture.since(.level11))
  func coverageOfLevel11Services(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let snapshot = try answers.snapshot
    let state = answers.state
    func service(_ name: String, in state: State) -> ServiceState? {
      state.services[ServiceName(stack: "tickets", service: name)]
    }
    let leaving = try #require(service("web", in: snapshot))
    #expect(leaving.isLeaving && leaving.keptRoutes.count == 2)
    #expect(service("web", in: state) == nil)
    let options = try #require(service("front", in: snapshot)?.specification.routeOptions)
    #expect(options.canonicalHost == "tickets.shop.test" && options.compresses)
    #expect(options.password != nil && options.unavailablePage != nil)
    #expect(options.allowedNetworks?.count == 2)
    #expect(snapshot.spareCertificates.map(\.hosts) == [["late.shop.test"]])
    #expect(service("mailer", in: snapshot)?.specification.template.ports.first?.address == "127.0.0.1")
    #expect(service("reports", in: snapshot)?.activeFallback != nil)
    #expect(service("reports", in: state)?.rollout?.phase == .completed)
  }

  @Test("so it is with its settings, logins, keys and own backup", arguments: ReleaseFixture.since(.level11))
  func coverageOfLevel11Cluster(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let snapshot = try answers.snapshot
    let state = answers.state
    #expect(snapshot.settings.values.count == (release.featureLevel >= 12 ? 12 : 11))
    #expect(snapshot.settings[.accessLog] == "stdout")
    #expect(state.settings[.accessLog] == nil && state.settings.tolerance == Tolerance(.seconds(1)))
    #expect(snapshot.settings.recoveryStage == .confirmed)
    #expect(snapshot.formerLogins.map(\.role.password) == ["the-first-throw-away"])
    let database = try #require(state.databases["tickets"]).specification
    #expect(database.password == "the-next-throw-away", "the failed update has taken its password back")
    #expect(database.roles?.first?.access == .owner)
    let keys = snapshot.access.keys.filter { $0.name == "ci" }
    #expect(keys.map(\.lastsUntilRevoked) == [true, false])
    #expect(keys.map { snapshot.access.isRevoked($0) } == [false, false])
    #expect(keys.map { state.access.isRevoked($0) } == [true, false])
    let passphrase = try release.passphrase
    #expect(snapshot.clusterBackup.settings?.passphrase == passphrase)
    let backups = snapshot.clusterBackup.backups
    #expect(backups.lastGoodBackup != nil && backups.lastGoodDrill != nil)
    #expect(backups.lastGoodBackup != state.clusterBackup.backups.lastGoodBackup)
  }

  @Test("so it is with the builds and deploys of feature level 12", arguments: ReleaseFixture.since(.level12))
  func coverageOfLevel12Services(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let snapshot = try answers.snapshot
    let state = answers.state
    func name(_ service: String) -> ServiceName { ServiceName(stack: "agency", service: service) }
    let builds = snapshot.builds(ofStack: "agency")
    #expect(builds.count == 2 && builds != state.builds(ofStack: "agency"))
    let build = try #require(builds.last)
    #expect(build.source?.isClean == true && build.context == "agency" && build.target == "site")
    #expect(build.arguments.map(\.name) == ["PIN"] && build.key != nil)
    let group = try #require(snapshot.groups.first { $0.stack == "agency" })
    #expect(Set(group.members.map(\.service)) == [name("web"), name("worker")])
    #expect(state.groups.isEmpty)
    #expect(snapshot.lastUpdates.contains { $0.service == name("web") })
    #expect(snapshot.lastUpdates != state.lastUpdates)
    #expect(try answers.intentsAfterSnapshot.contains(.rollBackStack("agency")))
    #expect(snapshot.services[name("migrate")]?.isAwaitedJob == true)
    #expect(snapshot.services[name("web")]?.specification.update.isStopFirstWritten == true)
  }

  @Test("so it is with its purges, drains and webhook", arguments: ReleaseFixture.since(.level12))
  func coverageOfLevel12Cluster(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let snapshot = try answers.snapshot
    let state = answers.state
    #expect(snapshot.purgers["agency"]?.headers == ["x-purge-method"])
    let position = try #require(snapshot.caches["b"]).position
    let purges = try #require(snapshot.purges.pending(after: position, limit: .max)).flatMap(\.purges)
    let headers = [Setting("x-purge-method", "regex")]
    #expect(
      purges.contains(.request(ForwardedPurge(host: "agency.example", path: "/before/.*", headers: headers))))
    #expect(purges.contains(.flush(stack: "agency")))
    #expect(snapshot.nodes["c"]?.allowsDowntime == true && state.nodes["c"]?.allowsDowntime == nil)
    #expect(snapshot.settings[.webhookFormat] == "discord" && state.settings[.webhookFormat] == "teams")
  }

  @Test(
    "an image's name that no service runs any more stays reserved, also after the next raise",
    arguments: ReleaseFixture.since(.level12))
  func reservedNames(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let names = ["agency", "probe"].map { ReservedImage(name: "tercet.internal/\($0)/agent:1", stack: $0) }
    #expect(try answers.snapshot.reservedImages == [names[1]])
    #expect(answers.state.services[ServiceName(stack: "probe", service: "agent")] == nil)
    #expect(answers.state.reservedImages == names)
    #expect(try answers.store.raisedState().reservedImages == names)
  }

  @Test(
    "the status, with its network, jobs, pinned volumes and backups", arguments: ReleaseFixture.sinceLevel7)
  func status(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    try answers.expectSame(answers.reader.status, as: "status")
  }

  @Test("the services, with their tasks and jobs", arguments: ReleaseFixture.sinceLevel7)
  func services(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    try answers.expectSame(answers.reader.serviceList(ofStack: nil), as: "services")
  }

  @Test("the nodes, with the worker and its label", arguments: ReleaseFixture.sinceLevel7)
  func nodes(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let list = NodeList(
      answers.state, leader: nil, answeredBy: "c", isCurrent: true, unconfirmedMilliseconds: 0)
    try answers.expectSame(list, as: "nodes")
  }

  @Test(
    "the stacks and secrets, and the export with their content and the registry's login",
    arguments: ReleaseFixture.sinceLevel7)
  func secrets(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let stacks = answers.state.stacks.map { answers.reader.stack(named: $0)?.withoutBackupSecrets }
    try answers.expectSame(stacks, as: "stacks")
    try answers.expectSame(answers.reader.secretList, as: "secrets")
    try answers.expectSame(answers.reader.export, as: "export")
  }

  @Test("the histories of the jobs and of the database", arguments: ReleaseFixture.sinceLevel7)
  func histories(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let jobs = answers.state.jobs.keys.map { ($0.description, answers.reader.history(ofJob: $0)) }
    let ages = Set(jobs.map { "\($0.0).unconfirmedMilliseconds" })
    let document = Dictionary(uniqueKeysWithValues: jobs)
    let changed = try release.differences(of: document, from: "jobs", ignoring: ages)
    #expect(changed == [])
    try answers.expectSame(answers.reader.history(ofDatabase: "shop"), as: "database")
  }

  @Test("the operators, their roles and the tokens", arguments: ReleaseFixture.sinceLevel7)
  func access(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    try answers.expectSame(AccessList(answers.state.access, caller: "admin"), as: "access")
    let key = try release.text("throw-away-keys/authority.key")
    #expect(answers.state.access.authorityKey?.bytes == Array(key.utf8))
    let saved = try Access(decoding: Array(try Data(contentsOf: release.url("data/access"))))
    #expect(saved == answers.state.access.withoutSecrets)
  }

  @Test(
    "its unused join token names the authority, and is accepted until it expires",
    arguments: ReleaseFixture.sinceLevel7)
  func token(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let text = try release.text("token.txt").trimmingCharacters(in: .newlines)
    let token = try #require(TokenText(text))
    #expect(token.text == text && token.kind == .worker && token.managers.count == 3)
    #expect(token.pin == fingerprint(of: try release.text("throw-away-keys/authority.pem")))
    let hash = fingerprint(of: token.secret)
    let end = try #require(answers.state.access.tokens[hash]).expiresMilliseconds
    #expect(answers.state.access.refusal(ofToken: hash, request: "new", time: end - 1) == nil)
    #expect(answers.state.access.refusal(ofToken: hash, request: "new", time: end) != nil)
  }

  @Test("the comparison finds a missing entry", arguments: ReleaseFixture.sinceLevel7)
  func comparison(release: ReleaseFixture) async throws {
    let answers = try await NewAnswers(release)
    let snapshot = try answers.snapshot
    let found = try release.differences(of: AccessList(snapshot.access, caller: "admin"), from: "access")
    // From level 11 the list also has the first admin, whose key the cluster has seen. Level 12 has a second deployer.
    let count = [.level11: 4, .level12: 5][release, default: 3]
    #expect(found.contains("operators: \(count - 1) elements, not \(count)"))
    #expect(found.contains { $0.hasPrefix("certificateSeconds: ") })
  }
}
