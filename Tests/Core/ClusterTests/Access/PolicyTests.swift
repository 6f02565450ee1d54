import Testing
import Timing
import WireFormat

@testable import Cluster

extension Replica {
  /// `ci` is a plain deployer of `shop`, and `root` a privileged one. `ana` and `ben` are admins.
  init(withRolesAt level: FeatureLevel) {
    self.init()
    accept(
      .raise(level), .register(described("a")),
      .access(.grant(operator: "ci", Grant(.deployer, stacks: ["shop"]), key: nil)),
      .access(.grant(operator: "root", Grant(.deployer, stacks: ["shop"], isPrivileged: true), key: nil)))
  }

  @discardableResult
  mutating func apply(_ intent: Intent, by name: String) -> Outcome {
    apply(Proposal(request: nil, origin: "operator/\(name)", wallClockMilliseconds: 1_000, intent: intent))
      .outcome
  }

  /// The policy's reason; empty if it allows the intent.
  fileprivate func refusal(of intent: Intent, by name: String = "ci") -> String {
    let grant = state.access.operators[name]?.grant ?? .admin
    switch Policy(forOperator: name, grant, in: state).verdict(on: intent) {
    case .allowed: return ""
    case .forbidden(let reason): return reason
    case .invalid(let reason): preconditionFailure("the test's intent is invalid: \(reason)")
    }
  }

  fileprivate mutating func completeRollout() {
    accept(.rollout(shopWeb, revision: state.services[shopWeb]?.revision ?? 0, .completed))
  }
}

private func deploy(_ name: String = "shop", _ change: (inout Service) -> Void = { _ in }) -> Intent {
  var service = Service(name: "web", template: template())
  change(&service)
  return .deploy(Stack(name: name, services: [service]))
}

private func volume(
  _ name: String, of stack: String = "shop", options: [Setting] = [], isReadOnly: Bool = false
)
  -> Intent
{
  deploy(stack) {
    $0.template.mounts = [
      Mount(kind: .volume(driverOptions: options), source: name, target: "/data", isReadOnly: isReadOnly)
    ]
  }
}

private func label(_ name: String, _ value: String) -> Intent {
  deploy { $0.labels = [Setting(name, value)] }
}

private func secret(_ name: String, _ text: String) -> SecretDefinition {
  SecretDefinition(SecretID(.secret, name), version: text, content: SecretContent(Array(text.utf8)))
}

private func database(secrets: [SecretDefinition]? = nil, _ change: (inout DatabaseSpecification) -> Void)
  -> Intent
{
  var database = DatabaseSpecification(name: "db", zones: ["a"], owner: "db")
  change(&database)
  var stack = Stack(name: "shop", databases: [database])
  stack.secrets = secrets
  return .deploy(stack)
}

private let bind = [Setting("device", "/etc"), Setting("o", "bind")]
private let withCapability = deploy { $0.template.addedCapabilities = ["SYS_ADMIN"] }
/// Replay asks the policy from the first of these.
private let levels = [FeatureLevel.authorizesEntries, .current]

@Suite("What roles may do")
struct PolicyTests {
  /// An admin has deployed `shop` on a shared network, and another stack whose name begins like it.
  private var shared: Replica {
    var replica = Replica(withRolesAt: .current)
    replica.accept(
      deploy { $0.template.networks = ["public"] }, volume("shop_old_data", of: "shop_old"),
      .secret(.create(secret("shop_old_key", "1"), replaces: false)))
    return replica
  }

  @Test(
    "a stack's own names, and what an admin has deployed before, are allowed",
    arguments: [
      volume("shop_data"), volume("shop_data{{.Task.Slot}}"), volume("{{.Service.Name}}-{{.Task.Slot}}"),
      deploy { $0.template.networks = ["public"] }, database { _ in }, label("tercet.movable", "true"),
      label("tercet.uptime.home.push-secret", "shop_url"), label("traefik.enable", "true"),
      deploy { $0.template.securityOptions = ["no-new-privileges:true"] },
      deploy { $0.template.ulimits = [Ulimit(name: "nofile", soft: 9, hard: 9)] },
      .scale(shopWeb, replicas: 3), .restart(shopWeb), .remove(stack: "shop"),
      .secret(.stage(secret("shop_key", "1"))),
    ])
  func allowed(intent: Intent) {
    var replica = shared
    let outcome = replica.apply(intent, by: "ci")
    #expect(outcome == .accepted || outcome == .unchanged)
  }

  @Test(
    "a way to the host, to other stacks' data or to a zone's health needs the privilege",
    arguments: [
      deploy { $0.template.mounts = [Mount(kind: .bind, source: "/", target: "/host")] },
      volume("shop_data", options: bind), volume("", options: bind), volume("blog_data"),
      volume("shop_old_data"),
      volume(#"shop_o {{- "ld_data"}}"#), volume(#"shop_o {{- if .Task.Slot}}ld_data{{end}}"#),
      volume("shop_{{.Node.ID}}"), withCapability,
      deploy { $0.template.securityOptions = ["seccomp=unconfined"] },
      deploy { $0.template.securityOptions = ["no-new-privileges:false"] },
      deploy { $0.template.ulimits = [Ulimit(name: "rtprio", soft: 0, hard: 99)] },
      deploy { $0.template.networks = ["host"] }, deploy { $0.template.networks = ["shop_old_default"] },
      deploy { $0.template.ports = [Port(target: 22, published: 22, mode: .host)] },
      deploy { $0.template.logging = Logging(driver: "syslog", options: []) },
      database { $0.parameters = [Setting("archive_command", "id")] }, label("tercet.cache", "true"),
      label("tercet.backup-first", "theirs"), label("tercet.future", "x"),
    ])
  func privileged(intent: Intent) {
    var replica = shared
    let before = replica.state.services
    #expect(replica.refusal(of: intent) != "")
    #expect(replica.apply(intent, by: "ci").isRefused && replica.state.services == before)
    #expect(replica.apply(intent, by: "root") == .accepted)
  }

  @Test(
    "other stacks, their secrets and the cluster are never a deployer's",
    arguments: [
      deploy("blog"), .remove(stack: "shop_old"), .drain(node: "a"),
      .secret(.stage(secret("shop_old_key", "2"))),
      deploy { $0.template.secrets = [SecretMount(SecretID(.secret, "shop_old_key"), target: "/key")] },
      database { $0.passwordSecret = "blog_password" },
      label("tercet.uptime.home.push-secret", "shop_old_key"),
    ])
  func foreign(intent: Intent) { #expect(shared.refusal(of: intent, by: "root") != "") }

  @Test(
    "the oldest removed stacks are forgotten, unless a record withholds a volume or a secret",
    arguments: [FeatureLevel.minimum, .current])
  func forgottenStacks(level: FeatureLevel) {
    var replica = Replica(withRolesAt: level)
    replica.accept(
      volume("old_data", of: "old"), volume("live_data", of: "live"), volume("shop_old_data", of: "shop_old"),
      volume("host_data", of: "host", options: bind), deploy("shop_keys"),
      .secret(.create(secret("shop_keys_token", "1"), replaces: false)))
    for stack in ["old", "shop_old", "host", "shop_keys"] { replica.accept(.remove(stack: stack)) }
    // These records are like those that a level without `removedSince` has left.
    var state = replica.state
    for number in 0..<StackRecord.maximumRemoved { state.stackRecords["preview_\(number)"] = StackRecord() }
    let before = Set(state.stackRecords.keys)
    let proposal = Proposal(request: nil, origin: "", wallClockMilliseconds: 1_000, intent: deploy("blog"))
    let (_, violated) = state.applyAndCheck(proposal, at: state.appliedIndex + 1)
    #expect(violated == [])
    let forgotten: Set<String> = level == .current ? ["old"] : []
    #expect(before.subtracting(state.stackRecords.keys) == forgotten)
    #expect(before.isSuperset(of: ["live", "shop_old", "host", "shop_keys"]))
  }

  @Test("a deleted volume keeps no old record, unless its stack has mounted it again")
  func deletedVolumes() {
    var replica = Replica(withRolesAt: .current)
    let stacks = ["host", "shop_again", "shop_old"]
    for stack in stacks {
      let name = "\(stack)_data"
      replica.accept(volume(name, of: stack, options: stack == "host" ? bind : []), .remove(stack: stack))
      replica.accept(.volume(.forget(source: name)))
    }
    #expect(replica.refusal(of: volume("shop_old_data")) != "")
    replica.accept(volume("shop_again_data", of: "shop_again"), .remove(stack: "shop_again"))
    var state = replica.state
    for number in 0..<StackRecord.maximumRemoved { state.stackRecords["preview_\(number)"] = StackRecord() }
    let proposal = Proposal(request: nil, origin: "", wallClockMilliseconds: 1_000, intent: deploy("blog"))
    let (_, violated) = state.applyAndCheck(proposal, at: state.appliedIndex + 1)
    #expect(violated == [])
    #expect(stacks.filter(state.stackRecords.has) == ["shop_again"])
  }

  @Test("a right and a wrong guess of another stack's secret get the same answer")
  func guess() {
    let answers = ["1", "2"].map { text in
      shared.refusal(of: database(secrets: [secret("shop_old_key", text)]) { _ in })
    }
    #expect(answers[0] == answers[1] && answers[0] != "")
  }

  @Test("a secret with its stack's prefix is not its own once another stack uses it")
  func sharedSecret() {
    let mount: (inout Service) -> Void = {
      $0.template.secrets = [SecretMount(SecretID(.secret, "shop_key"), target: "/key")]
    }
    var replica = shared
    replica.accept(.secret(.create(secret("shop_key", "1"), replaces: false)))
    #expect(replica.refusal(of: deploy("shop", mount)) == "")
    replica.accept(deploy("billing", mount))
    #expect(replica.refusal(of: deploy("shop", mount)) != "")
  }

  @Test("a volume that was created with driver options keeps them", arguments: levels)
  func hostVolume(level: FeatureLevel) {
    var replica = Replica(withRolesAt: level)
    replica.accept(volume("shop_v", options: bind, isReadOnly: true))
    #expect(replica.refusal(of: volume("shop_v")).contains("shop_v"))
    #expect(replica.refusal(of: volume("shop_v", isReadOnly: true)).contains("driver_opts"))
    #expect(replica.refusal(of: volume("shop_{{slice .Task.Name 0 0}}v")).contains("not the stack's own"))
  }

  @Test(
    "a removed stack's volumes and options are remembered, also in a snapshot and after an upgrade",
    arguments: [FeatureLevel.pinsVolumes] + levels)
  func removedStacks(level: FeatureLevel) throws {
    var replica = Replica(withRolesAt: level)
    replica.accept(volume("shop_prod_data", of: "shop_prod"), volume("shop_v", options: bind))
    replica.accept(.remove(stack: "shop_prod"))
    if level >= .authorizesEntries { #expect(replica.refusal(of: volume("shop_prod_data")) != "") }
    replica.apply(.raise(.current))
    replica.accept(.remove(stack: "shop"))
    #expect(
      replica.refusal(of: volume("shop_prod_data")) != "" && replica.refusal(of: volume("shop_v")) != "")
    #expect(try State(decoding: replica.state.encoded()) == replica.state)
  }

  @Test("a foreign volume that an admin has mounted read-only stays read-only")
  func readOnly() {
    var replica = shared
    replica.accept(volume("shop_old_data", isReadOnly: true))
    #expect(replica.refusal(of: volume("shop_old_data", isReadOnly: true)) == "")
    #expect(replica.refusal(of: volume("shop_old_data")).contains("writable"))
  }

  @Test("a rollback does not restore what an admin has removed", arguments: levels)
  func rollback(level: FeatureLevel) {
    for earlier in [withCapability, volume("blog_data")] {
      var replica = Replica(withRolesAt: level)
      replica.accept(earlier, deploy())
      replica.completeRollout()
      #expect(replica.refusal(of: .rollBack(shopWeb)) != "")
      #expect(replica.refusal(of: .rollBack(shopWeb), by: "root") == "")
      replica.accept(deploy { $0.template.image = "web:2" })
      #expect(replica.refusal(of: .rollBack(shopWeb)) == "")
    }
  }

  @Test("nor does the automatic rollback of a deployer's update", arguments: levels)
  func automaticRollback(level: FeatureLevel) {
    let update = deploy {
      $0.template.image = "web:2"
      $0.update.failureAction = .rollBack
    }
    var replica = Replica(withRolesAt: level)
    replica.accept(withCapability, deploy())
    #expect(replica.refusal(of: update).contains("automatic rollback"))
    replica.completeRollout()
    #expect(replica.refusal(of: update) == "")
  }

  @Test("a deployer scales during an admin's update that may roll back to a privilege", arguments: levels)
  func scaleDuringUpdate(level: FeatureLevel) {
    var replica = Replica(withRolesAt: level)
    replica.accept(withCapability)
    let update = deploy {
      $0.template.image = "web:2"
      $0.update.failureAction = .rollBack
    }
    replica.accept(update)
    #expect(replica.refusal(of: .scale(shopWeb, replicas: 2)) == "")
    #expect(replica.refusal(of: .rollBack(shopWeb)).contains("cap_add"))
    #expect(replica.refusal(of: update).contains("automatic rollback"))
  }

  @Test("a volume name of more than 255 bytes is refused, and an earlier one is not recorded")
  func longVolumeName() throws {
    func named(bytes: Int) -> Intent {
      deploy {
        $0.labels = [Setting("v", String(repeating: "x", count: bytes - 5))]
        $0.template.mounts = [
          Mount(
            kind: .volume(driverOptions: []), source: #"shop_{{index .Service.Labels "v"}}"#, target: "/d")
        ]
      }
    }
    var replica = Replica(withRolesAt: FeatureLevel(rawValue: 7))
    let outcome = replica.apply(named(bytes: 1_000), by: "ana")
    try #require(outcome == .accepted)
    let size = replica.state.encoded().count
    replica.accept(.raise(.recordsStackVolumes))
    #expect(replica.state.encoded().count < size + 900)
    #expect(replica.apply(named(bytes: 256), by: "ana").isRefused)
    #expect(replica.apply(named(bytes: 255), by: "ana") == .accepted)
  }

  @Test("an admin's backup secret cannot be read, though it has the stack's prefix", arguments: levels)
  func prefixedBackupSecret(level: FeatureLevel) throws {
    let id = SecretID(.secret, "shop_pass")
    var backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    backup.passphraseSecret = id.name
    let mount = deploy { $0.template.secrets = [SecretMount(id, target: "/key")] }
    var replica = Replica(withRolesAt: level)
    replica.accept(.secret(.create(secret(id.name, "key"), replaces: false)))
    #expect(replica.refusal(of: mount) == "")
    replica.accept(database { $0.backup = backup })
    #expect(replica.refusal(of: database { $0.backup = backup }) == "")
    #expect(replica.refusal(of: mount).contains("only for a backup"))
    let ownership = Ownership(Grant(.deployer, stacks: ["shop"]), in: replica.state)
    #expect(ownership.mayList(id) && !ownership.mayRead(id))
  }

  @Test("Docker's own error is not cut off with a container's output")
  func dockerError() {
    let message = ContainerObservation.exitMessage(code: 127, causes: ["exec: not found"], output: "a: b")
    #expect(message.withoutContainerOutput == "exit code 127, exec; not found")
  }

  @Test("new labels do not redirect the mounts of a version that still runs")
  func outgoingLabels() {
    var replica = shared
    replica.accept(
      deploy {
        $0.template.mounts = [
          Mount(kind: .bind, source: #"/srv/{{index .Service.Labels "d"}}"#, target: "/d")
        ]
      })
    replica.completeRollout()
    #expect(replica.refusal(of: deploy()) == "")
    #expect(replica.refusal(of: label("d", "../etc")).contains("earlier version"))
  }

  @Test("a deployer operates a privileged service or job, and does not deploy it")
  func operation() {
    var replica = shared
    replica.accept(withCapability)
    replica.completeRollout()
    for intent in [Intent.scale(shopWeb, replicas: 2), .restart(shopWeb)] {
      #expect(replica.refusal(of: intent) == "")
    }
    #expect(replica.refusal(of: withCapability).contains("cap_add"))
    replica.accept(
      deploy {
        $0.template.addedCapabilities = ["SYS_ADMIN"]
        $0.job = Job()
      })
    #expect(replica.apply(.job(shopWeb, .run), by: "ci") == .accepted)
  }

  @Test("a backup's secrets are part of the backup, and those of others cannot be mounted", arguments: levels)
  func backupSecrets(level: FeatureLevel) throws {
    var backup = BackupSettings(repository: "/backups", schedule: try Schedule("@daily"))
    backup.passphraseSecret = "shop_phrase"
    backup.secretKeySecret = "s3"
    func stack(_ phrase: String) -> Intent {
      database(secrets: [secret("shop_phrase", phrase)]) { $0.backup = backup }
    }
    var replica = Replica(withRolesAt: level)
    replica.accept(.secret(.create(secret("s3", "key"), replaces: false)), stack("first"))
    #expect(replica.refusal(of: stack("first")) == "")
    #expect(replica.refusal(of: stack("second")).contains("its backup"))
    #expect(replica.refusal(of: database { _ in }).contains("its backup"))
    let mount = deploy { $0.template.secrets = [SecretMount(SecretID(.secret, "s3"), target: "/key")] }
    #expect(replica.refusal(of: mount).contains("secret s3"))
  }

  @Test("a secret's new content does not reach another stack's privileged container")
  func otherStacksContainer() {
    var replica = shared
    replica.accept(
      database(secrets: [secret("shop_script", "1")]) { _ in },
      deploy("ops") {
        $0.template.secrets = [SecretMount(SecretID(.secret, "shop_script"), target: "/run.sh")]
        $0.template.addedCapabilities = ["SYS_ADMIN"]
      })
    #expect(
      replica.refusal(of: database(secrets: [secret("shop_script", "2")]) { _ in }).contains("in stack ops"))
  }

  @Test(
    "of two admins who revoke or demote each other, one remains",
    arguments: [false, true])
  func mutualRevocation(demotes: Bool) {
    func change(_ name: String) -> Intent {
      .access(demotes ? .grant(operator: name, Grant(.viewer), key: nil) : .revoke(operator: name))
    }
    var replica = Replica(withRolesAt: .current)
    #expect(replica.apply(change("ben"), by: "ana") == .accepted)
    #expect(replica.apply(change("ana"), by: "ben").isRefused)
    #expect(replica.apply(change("ana"), by: "ana").isRefused)
  }

  @Test("entries from before feature level 8 apply unchecked, and leave no record")
  func earlierEntries() throws {
    var replica = Replica(withRolesAt: FeatureLevel(rawValue: 7))
    #expect(replica.apply(withCapability, by: "ci") == .accepted)
    #expect(replica.apply(volume("blog_data"), by: "ci") == .accepted)
    #expect(replica.apply(.access(.revoke(operator: "ana")), by: "ana") == .accepted)
    var reader = WireReader(replica.state.encoded())
    while let field = try reader.next() {
      #expect(field <= 64)
      try reader.skip()
    }
  }
}
