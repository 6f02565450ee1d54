public import Cluster
internal import Raft

/// The intents that operators may submit. In JSON, an object with exactly one key:
///
///     {"deploy": {…a stack, as GET /v1/stacks/NAME gives it…}}
///     {"remove": {"stack": "shop"}}
///     {"scale": {"service": "shop/web", "replicas": 4}}
///     {"rollBack": {"service": "shop/web"}}
///     {"rollBackStack": {"stack": "shop"}}
///     {"restart": {"service": "shop/web"}}
///     {"label": {"node": "a", "set": [{"name": "disk", "value": "ssd"}], "remove": ["rack"]}}
///     {"promote": {"database": "plone"}}
///     {"takeOver": {"database": "plone", "node": "b"}}
///     {"restartDatabase": {"database": "plone", "nodes": ["b"]}}      (no nodes: all)
///     {"reinitDatabase": {"database": "plone", "node": "b"}}
///     {"cancelReinit": {"database": "plone"}}
///     {"pauseDatabase": {"database": "plone"}}
///     {"resumeDatabase": {"database": "plone"}}
///     {"upgradeDatabase": {"database": "plone", "action": "start", "version": 18}}
///     {"removeDatabase": {"database": "plone"}}
///     {"backup": {"database": "plone", "action": "create"}}           (see `BackupOrder`)
///     {"clusterBackup": {"action": "disable"}}                        (see `ClusterBackupOrder`)
///     {"batch": {"evacuate": {"node": "a"}}}                          (see `BatchOrder`)
///     {"purge": {"purges": [{"address": {"host": "www.example.org", "path": "/news"}},
///                           {"ban": {"expression": "obj.http.x-url ~ ^/news/"}},
///                           {"key": {"name": "front-page", "soft": true}}]}}
///     {"drain": {"node": "a"}}
///     {"drain": {"node": "a", "allowsDowntime": true}}
///     {"activate": {"node": "a"}}
///     {"forget": {"node": "d"}}
///     {"release": {"service": "shop/search", "node": "a"}}
///     {"move": {"service": "shop/search", "node": "b"}}               (see `MoveOrder`)
///     {"hold": {"stack": "shop", "held": true}}
///     {"acceptVolume": {"source": "shop_uploads", "node": "b"}}       (see `AcceptOrder`)
///     {"forgetVolume": {"source": "shop_uploads"}}
///     {"deleteSharedVolume": {"source": "shop_uploads"}}
///     {"expectData": {…`soleCopies` of GET /v1/export…}}
///     {"adoptDatabase": {"database": "plone"}}
///     {"beginRehearsal": {"name": "shop-1f2e3d4c"}}                   (the exported cluster)
///     {"confirmRecovery": {}}
///     {"cancelOperation": "volume-move:shop/search:812"}
///     {"moveIngress": {"stack": "shop", "node": "b"}}
///     {"addManager": {"id": 4, "name": "d", "zone": "c", "address": "10.0.3.11",
///                     "peersPort": 7444, "operatorsPort": 7443}}
///     {"replaceManager": {"id": 1, "by": {…as in addManager, with an id that nobody had…}}}
///     {"removeManager": {"id": 4}}
///     {"enableNetwork": {"range": "172.16.0.0/16", "port": 7445, "mtu": 1450}}
///     {"runJob": {"service": "shop/pack"}}
///     {"stopJob": {"service": "shop/pack"}}
///     {"joinNetwork": {}}
///     {"disableNetwork": {}}
///     {"createSecret": {"id": {"kind": "secret", "name": "token"}, "version": "1", "content": "BASE64"}}
///     {"replaceSecret": {…as in createSecret…}}
///     {"stageSecret": {…as in createSecret; for a deploy that names this version without its content…}}
///     {"withdrawSecret": {…as in createSecret, without content; takes one stageSecret back…}}
///     {"withholdSecret": {…as in createSecret; its name will give no deployer a right to it…}}
///     {"removeSecret": {"kind": "config", "name": "site_vcl"}}
///     {"renewCertificate": {"name": "shop/site"}}
///     {"setTolerance": {"milliseconds": 600}}
///     {"setSettings": [{"name": "accessLog", "value": "/dev/log"}]}   (an empty value removes a setting)
///     {"encryptNetwork": {"enabled": true}}
///     {"grantOperator": {"name": "ci", "grant": {"role": "deployer", "stacks": ["shop"], "isPrivileged": false}}}
///     {"revokeOperator": {"name": "ci"}}
///     {"revokeKey": {"name": "ci", "fingerprint": "…"}}
///     {"removeToken": {"name": "0a1b2c3d"}}
///     {"removeWorker": {"node": "w1"}}
///     {"storeAuthority": {"key": "BASE64"}}
///     {"certificateLifetime": {"seconds": 31536000}}
public enum OperatorIntent: Hashable, Sendable {
  case deploy(Stack)
  case remove(stack: String)
  case scale(ServiceName, replicas: Int)
  case rollBack(ServiceName)
  case rollBackStack(String)
  case restart(ServiceName)
  case label(LabelChange)
  case promote(database: String)
  case takeOver(database: String, node: String)
  // One case for each `DatabaseChange` that an operator may ask for: the others are the leader's.
  case restartDatabase(String, nodes: [String])
  case reinitDatabase(String, node: String)
  case cancelReinit(database: String)
  case pauseDatabase(String)
  case resumeDatabase(String)
  case upgradeDatabase(DatabaseUpgradeOrder)
  case removeDatabase(String)
  case backup(BackupOrder)
  case clusterBackup(ClusterBackupOrder)
  case batch(BatchOrder)
  case purge([Purge])
  case drain(node: String, allowsDowntime: Bool = false)
  case activate(node: String)
  case forget(node: String)
  case release(ServiceName, node: String)
  case move(MoveOrder)
  case hold(HoldOrder)
  case acceptVolume(AcceptOrder)
  case forgetVolume(source: String)
  case deleteSharedVolume(source: String)
  case expectData(SoleCopies)
  case adoptDatabase(String)
  case beginRehearsal(of: String)
  case confirmRecovery
  case cancelOperation(OperationCancellation)
  case moveIngress(stack: String, node: String)
  case addManager(ManagerMember)
  case replaceManager(id: UInt64, by: ManagerMember)
  case removeManager(id: UInt64)
  case runJob(ServiceName)
  case stopJob(ServiceName)
  case enableNetwork(NetworkSettings)
  case joinNetwork
  case disableNetwork
  case createSecret(SecretDefinition, replaces: Bool)
  case stageSecret(SecretDefinition)
  case withdrawSecret(SecretDefinition)
  case withholdSecret(SecretDefinition)
  case removeSecret(SecretID)
  case renewCertificate(String)
  case encryptNetwork(Bool)
  case setTolerance(milliseconds: UInt32)
  case setSettings([Setting])
  case grantOperator(GrantOrder)
  case revokeOperator(String)
  case revokeKey(operator: String, fingerprint: String)
  case removeToken(id: String)
  case removeWorker(String)
  case storeAuthority(key: SecretContent)
  case certificateLifetime(seconds: Int)

  public struct GrantOrder: Hashable, Codable, Sendable {
    public var name: String
    public var grant: Grant
    /// The fingerprint of a public key to register.
    public var key: String?

    public init(name: String, grant: Grant, key: String?) {
      self.name = name
      self.grant = grant
      self.key = key
    }
  }

  /// The intent, as it goes into the log.
  public var intent: Intent {
    switch self {
    case .deploy(let stack): .deploy(stack)
    case .remove(let stack): .remove(stack: stack)
    case .scale(let service, let replicas): .scale(service, replicas: replicas)
    case .rollBack(let service): .rollBack(service)
    case .rollBackStack(let stack): .rollBackStack(stack)
    case .restart(let service): .restart(service)
    case .label(let change): .label(change)
    case .promote(let database): .promote(database: database)
    case .takeOver(let database, let node): .takeOver(database: database, on: node)
    case .restartDatabase(let database, let nodes): .databaseChange(database, .restart(nodes: nodes))
    case .reinitDatabase(let database, let node): .databaseChange(database, .reinit(node: node))
    case .cancelReinit(let database): .databaseChange(database, .cancelReinit)
    case .pauseDatabase(let database): .databaseChange(database, .pause)
    case .resumeDatabase(let database): .databaseChange(database, .resume)
    case .upgradeDatabase(let order): .databaseChange(order.database, .maintenance(order.change))
    case .removeDatabase(let database): .databaseChange(database, .remove)
    case .backup(let order) where order.database == ClusterBackup.name: .clusterBackup(.run(order.change))
    case .backup(let order) where order.database.namesVolume: .volume(.backup(order.database, order.change))
    case .backup(let order): .backup(order.database, order.change)
    case .clusterBackup(let order): .clusterBackup(order.change)
    case .batch(let order): .volume(.beginBatch(order.goal))
    case .move(let order): .volume(order.change)
    case .hold(let order):
      .volume(.hold(stack: order.stack, order.held, owner: order.forRecovery == true ? .recovery : .unnamed))
    case .acceptVolume(let order): .volume(.accept(source: order.source, node: order.node))
    case .forgetVolume(let source): .volume(.forget(source: source))
    case .deleteSharedVolume(let source): .volume(.shared(source: source, .delete))
    case .expectData(let copies): .adoption(.expect(copies))
    case .adoptDatabase(let database): .adoption(.vouch(database: database))
    case .beginRehearsal(let source): .settings(.recovery(.rehearsal, of: source))
    case .confirmRecovery: .settings(.recovery(.confirmed))
    case .cancelOperation(let order): order.intent
    case .purge(let purges): .purge(purges)
    case .drain(let node, let allowsDowntime): .drain(node: node, allowsDowntime: allowsDowntime)
    case .activate(let node): .activate(node: node)
    case .forget(let node): .forget(node: node)
    case .runJob(let job): .job(job, .run)
    case .stopJob(let job): .job(job, .stop)
    case .enableNetwork(let settings): .network(.enable(settings))
    case .joinNetwork: .network(.join)
    case .encryptNetwork(let isOn): .network(.encrypt(isOn))
    case .setTolerance(let milliseconds): .settings(.tolerance(Tolerance(.milliseconds(Int(milliseconds)))))
    case .setSettings(let changes): .settings(.values(changes))
    case .grantOperator(let order): .access(.grant(operator: order.name, order.grant, key: order.key))
    case .revokeOperator(let name): .access(.revoke(operator: name))
    case .revokeKey(let name, let key): .access(.revokeKey(operator: name, fingerprint: key))
    case .removeToken(let id): .access(.removeToken(id: id))
    case .removeWorker(let name): .access(.removeWorker(name))
    case .storeAuthority(let key): .access(.storeAuthority(key: key))
    case .certificateLifetime(let seconds): .access(.certificateLifetime(seconds: seconds))
    case .disableNetwork: .network(.disable)
    case .createSecret(let secret, let replaces): .secret(.create(secret, replaces: replaces))
    case .stageSecret(let secret): .secret(.stage(secret))
    case .withdrawSecret(let secret): .secret(.withdraw(secret))
    case .withholdSecret(let secret): .secret(.withhold(secret))
    case .removeSecret(let id): .secret(.remove(id))
    case .renewCertificate(let name): .certificate(name, .renew)
    case .release(let service, let node): .release(service, from: node)
    case .moveIngress(let stack, let node): .ingress(stack, .move(to: node))
    case .addManager(let member): .managers(ManagerChange(adding: member))
    case .replaceManager(let id, let member): .managers(ManagerChange(adding: member, removing: NodeID(id)))
    case .removeManager(let id): .managers(ManagerChange(removing: NodeID(id)))
    }
  }
}

extension OperatorIntent: Codable {
  private enum Kind: String, CodingKey, CaseIterable {
    case deploy, remove, scale, promote, takeOver, purge, drain, activate, forget, release
    case backup, clusterBackup, batch, move, hold, acceptVolume, forgetVolume, deleteSharedVolume
    case addManager, replaceManager, removeManager
    case runJob, stopJob
    case moveIngress, cancelOperation
    case beginRehearsal, confirmRecovery, expectData, adoptDatabase
    case rollBack, rollBackStack, restart, label
    case enableNetwork, joinNetwork, disableNetwork
    case createSecret, replaceSecret, stageSecret, withdrawSecret, withholdSecret, removeSecret
    case renewCertificate
    case upgradeDatabase, cancelReinit
    case restartDatabase, reinitDatabase, pauseDatabase, resumeDatabase, removeDatabase
    case setTolerance, setSettings
    case encryptNetwork, grantOperator, revokeOperator, removeToken, removeWorker, storeAuthority
    case certificateLifetime, revokeKey
  }

  private struct Named: Codable { var name: String }
  private struct NamedKey: Codable {
    var name: String
    var fingerprint: String
  }
  private struct Switch: Codable { var enabled: Bool }
  private struct Key: Codable { var key: SecretContent }
  private struct Time: Codable { var milliseconds: UInt32 }
  private struct Lifetime: Codable { var seconds: Int }
  private struct Removal: Codable { var stack: String }
  private struct NamedService: Codable { var service: String }
  private struct NamedDatabase: Codable { var database: String }
  private struct DatabaseOnNode: Codable {
    var database: String
    var node: String
  }
  private struct Restart: Codable {
    var database: String
    var nodes: [String]?
  }
  private struct NamedVolume: Codable { var source: String }
  private struct NamedJob: Codable { var service: String }
  private struct Purging: Codable { var purges: [Purge] }
  private struct NodeChange: Codable { var node: String }
  private struct Draining: Codable {
    var node: String
    var allowsDowntime: Bool?
  }
  private struct ManagerRemoval: Codable { var id: UInt64 }
  private struct Replacement: Codable {
    var id: UInt64
    var by: ManagerMember
  }
  private struct Releasing: Codable {
    var service: String
    var node: String
  }
  private struct IngressMove: Codable {
    var stack: String
    var node: String
  }
  private struct Scaling: Codable {
    var service: String
    var replicas: Int
  }

  public init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: Kind.self)
    let names = try decoder.container(keyedBy: AnyKey.self).allKeys
    guard names.count == 1, let kind = container.allKeys.first else {
      let known = Kind.allCases.map(\.rawValue).joined(separator: ", ")
      throw DecodingError.dataCorrupted(
        .init(codingPath: decoder.codingPath, debugDescription: "it must have exactly one key of \(known)"))
    }
    switch kind {
    case .deploy: self = .deploy(try container.decode(Stack.self, forKey: kind))
    case .remove: self = .remove(stack: try container.decode(Removal.self, forKey: kind).stack)
    case .rollBackStack: self = .rollBackStack(try container.decode(Removal.self, forKey: kind).stack)
    case .scale: self = try Self.scale(from: container)
    case .rollBack, .restart:
      let name = try container.decode(NamedService.self, forKey: kind).service
      let service = try Self.service(name, of: kind, in: container)
      self = kind == .rollBack ? .rollBack(service) : .restart(service)
    case .label: self = .label(try container.decode(LabelChange.self, forKey: kind))
    case .promote: self = .promote(database: try container.decode(NamedDatabase.self, forKey: kind).database)
    case .takeOver:
      let order = try container.decode(DatabaseOnNode.self, forKey: kind)
      self = .takeOver(database: order.database, node: order.node)
    case .restartDatabase:
      let order = try container.decode(Restart.self, forKey: kind)
      self = .restartDatabase(order.database, nodes: order.nodes ?? [])
    case .reinitDatabase:
      let order = try container.decode(DatabaseOnNode.self, forKey: kind)
      self = .reinitDatabase(order.database, node: order.node)
    case .cancelReinit:
      self = .cancelReinit(database: try container.decode(NamedDatabase.self, forKey: kind).database)
    case .pauseDatabase:
      self = .pauseDatabase(try container.decode(NamedDatabase.self, forKey: kind).database)
    case .resumeDatabase:
      self = .resumeDatabase(try container.decode(NamedDatabase.self, forKey: kind).database)
    case .upgradeDatabase:
      self = .upgradeDatabase(try container.decode(DatabaseUpgradeOrder.self, forKey: kind))
    case .removeDatabase:
      self = .removeDatabase(try container.decode(NamedDatabase.self, forKey: kind).database)
    case .backup: self = .backup(try container.decode(BackupOrder.self, forKey: kind))
    case .clusterBackup: self = .clusterBackup(try container.decode(ClusterBackupOrder.self, forKey: kind))
    case .batch: self = .batch(try container.decode(BatchOrder.self, forKey: kind))
    case .move: self = .move(try container.decode(MoveOrder.self, forKey: kind))
    case .hold: self = .hold(try container.decode(HoldOrder.self, forKey: kind))
    case .acceptVolume: self = .acceptVolume(try container.decode(AcceptOrder.self, forKey: kind))
    case .forgetVolume:
      self = .forgetVolume(source: try container.decode(NamedVolume.self, forKey: kind).source)
    case .deleteSharedVolume:
      self = .deleteSharedVolume(source: try container.decode(NamedVolume.self, forKey: kind).source)
    case .cancelOperation:
      let id = ClusterOperation.ID(try container.decode(String.self, forKey: kind))
      guard let order = id.flatMap(OperationCancellation.init) else {
        throw DecodingError.dataCorruptedError(
          forKey: kind, in: container,
          debugDescription: "it must be the ID of an operation that can be cancelled")
      }
      self = .cancelOperation(order)
    case .purge: self = .purge(try container.decode(Purging.self, forKey: kind).purges)
    case .drain:
      let drain = try container.decode(Draining.self, forKey: kind)
      self = .drain(node: drain.node, allowsDowntime: drain.allowsDowntime ?? false)
    case .activate: self = .activate(node: try container.decode(NodeChange.self, forKey: kind).node)
    case .forget: self = .forget(node: try container.decode(NodeChange.self, forKey: kind).node)
    case .runJob, .stopJob:
      let job = try Self.service(
        container.decode(NamedJob.self, forKey: kind).service, of: kind, in: container)
      self = kind == .runJob ? .runJob(job) : .stopJob(job)
    case .enableNetwork: self = .enableNetwork(try container.decode(NetworkSettings.self, forKey: kind))
    case .joinNetwork: self = .joinNetwork
    case .setSettings: self = .setSettings(try container.decode([Setting].self, forKey: kind))
    case .setTolerance:
      self = .setTolerance(milliseconds: try container.decode(Time.self, forKey: kind).milliseconds)
    case .encryptNetwork: self = .encryptNetwork(try container.decode(Switch.self, forKey: kind).enabled)
    case .grantOperator: self = .grantOperator(try container.decode(GrantOrder.self, forKey: kind))
    case .revokeOperator: self = .revokeOperator(try container.decode(Named.self, forKey: kind).name)
    case .revokeKey:
      let key = try container.decode(NamedKey.self, forKey: kind)
      self = .revokeKey(operator: key.name, fingerprint: key.fingerprint)
    case .removeToken: self = .removeToken(id: try container.decode(Named.self, forKey: kind).name)
    case .removeWorker: self = .removeWorker(try container.decode(NodeChange.self, forKey: kind).node)
    case .storeAuthority: self = .storeAuthority(key: try container.decode(Key.self, forKey: kind).key)
    case .certificateLifetime:
      self = .certificateLifetime(seconds: try container.decode(Lifetime.self, forKey: kind).seconds)
    case .expectData: self = .expectData(try container.decode(SoleCopies.self, forKey: kind))
    case .adoptDatabase:
      self = .adoptDatabase(try container.decode(NamedDatabase.self, forKey: kind).database)
    case .beginRehearsal: self = .beginRehearsal(of: try container.decode(Named.self, forKey: kind).name)
    case .confirmRecovery: self = .confirmRecovery
    case .disableNetwork: self = .disableNetwork
    case .createSecret, .replaceSecret:
      self = .createSecret(
        try container.decode(SecretDefinition.self, forKey: kind), replaces: kind == .replaceSecret)
    case .stageSecret: self = .stageSecret(try container.decode(SecretDefinition.self, forKey: kind))
    case .withdrawSecret: self = .withdrawSecret(try container.decode(SecretDefinition.self, forKey: kind))
    case .withholdSecret: self = .withholdSecret(try container.decode(SecretDefinition.self, forKey: kind))
    case .renewCertificate: self = .renewCertificate(try container.decode(Named.self, forKey: kind).name)
    case .removeSecret: self = .removeSecret(try container.decode(SecretID.self, forKey: kind))
    case .release:
      let order = try container.decode(Releasing.self, forKey: kind)
      self = .release(try Self.service(order.service, of: kind, in: container), node: order.node)
    case .moveIngress:
      let order = try container.decode(IngressMove.self, forKey: kind)
      self = .moveIngress(stack: order.stack, node: order.node)
    case .addManager: self = .addManager(try container.decode(ManagerMember.self, forKey: kind))
    case .replaceManager:
      let replacement = try container.decode(Replacement.self, forKey: kind)
      self = .replaceManager(id: replacement.id, by: replacement.by)
    case .removeManager: self = .removeManager(id: try container.decode(ManagerRemoval.self, forKey: kind).id)
    }
  }

  private static func scale(from container: KeyedDecodingContainer<Kind>) throws -> OperatorIntent {
    let scaling = try container.decode(Scaling.self, forKey: .scale)
    return .scale(try service(scaling.service, of: .scale, in: container), replicas: scaling.replicas)
  }

  private static func service(_ text: String, of kind: Kind, in container: KeyedDecodingContainer<Kind>)
    throws -> ServiceName
  {
    guard let service = ServiceName(text) else {
      throw DecodingError.dataCorruptedError(
        forKey: kind, in: container, debugDescription: "service must read stack/service")
    }
    return service
  }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: Kind.self)
    switch self {
    case .deploy(let stack): try container.encode(stack, forKey: .deploy)
    case .remove(let stack): try container.encode(Removal(stack: stack), forKey: .remove)
    case .scale(let service, let replicas):
      try container.encode(
        Scaling(service: service.description, replicas: replicas), forKey: .scale)
    case .rollBack(let service):
      try container.encode(NamedService(service: service.description), forKey: .rollBack)
    case .rollBackStack(let stack): try container.encode(Removal(stack: stack), forKey: .rollBackStack)
    case .restart(let service):
      try container.encode(NamedService(service: service.description), forKey: .restart)
    case .label(let change): try container.encode(change, forKey: .label)
    case .promote(let database): try container.encode(NamedDatabase(database: database), forKey: .promote)
    case .takeOver(let database, let node):
      try container.encode(DatabaseOnNode(database: database, node: node), forKey: .takeOver)
    case .restartDatabase(let database, let nodes):
      try container.encode(Restart(database: database, nodes: nodes), forKey: .restartDatabase)
    case .reinitDatabase(let database, let node):
      try container.encode(DatabaseOnNode(database: database, node: node), forKey: .reinitDatabase)
    case .cancelReinit(let database):
      try container.encode(NamedDatabase(database: database), forKey: .cancelReinit)
    case .pauseDatabase(let database):
      try container.encode(NamedDatabase(database: database), forKey: .pauseDatabase)
    case .resumeDatabase(let database):
      try container.encode(NamedDatabase(database: database), forKey: .resumeDatabase)
    case .upgradeDatabase(let order): try container.encode(order, forKey: .upgradeDatabase)
    case .removeDatabase(let database):
      try container.encode(NamedDatabase(database: database), forKey: .removeDatabase)
    case .backup(let order): try container.encode(order, forKey: .backup)
    case .clusterBackup(let order): try container.encode(order, forKey: .clusterBackup)
    case .batch(let order): try container.encode(order, forKey: .batch)
    case .move(let order): try container.encode(order, forKey: .move)
    case .hold(let order): try container.encode(order, forKey: .hold)
    case .acceptVolume(let order): try container.encode(order, forKey: .acceptVolume)
    case .forgetVolume(let source): try container.encode(NamedVolume(source: source), forKey: .forgetVolume)
    case .deleteSharedVolume(let source):
      try container.encode(NamedVolume(source: source), forKey: .deleteSharedVolume)
    case .cancelOperation(let order): try container.encode(order.id.description, forKey: .cancelOperation)
    case .purge(let purges): try container.encode(Purging(purges: purges), forKey: .purge)
    case .drain(let node, let allowsDowntime):
      try container.encode(Draining(node: node, allowsDowntime: allowsDowntime ? true : nil), forKey: .drain)
    case .activate(let node): try container.encode(NodeChange(node: node), forKey: .activate)
    case .forget(let node): try container.encode(NodeChange(node: node), forKey: .forget)
    case .runJob(let job): try container.encode(NamedJob(service: job.description), forKey: .runJob)
    case .stopJob(let job): try container.encode(NamedJob(service: job.description), forKey: .stopJob)
    case .enableNetwork(let settings): try container.encode(settings, forKey: .enableNetwork)
    case .encryptNetwork(let isOn): try container.encode(Switch(enabled: isOn), forKey: .encryptNetwork)
    case .setTolerance(let milliseconds):
      try container.encode(Time(milliseconds: milliseconds), forKey: .setTolerance)
    case .setSettings(let changes): try container.encode(changes, forKey: .setSettings)
    case .grantOperator(let order): try container.encode(order, forKey: .grantOperator)
    case .revokeOperator(let name): try container.encode(Named(name: name), forKey: .revokeOperator)
    case .revokeKey(let name, let key):
      try container.encode(NamedKey(name: name, fingerprint: key), forKey: .revokeKey)
    case .removeToken(let id): try container.encode(Named(name: id), forKey: .removeToken)
    case .removeWorker(let node): try container.encode(NodeChange(node: node), forKey: .removeWorker)
    case .storeAuthority(let key): try container.encode(Key(key: key), forKey: .storeAuthority)
    case .certificateLifetime(let seconds):
      try container.encode(Lifetime(seconds: seconds), forKey: .certificateLifetime)
    case .expectData(let copies): try container.encode(copies, forKey: .expectData)
    case .adoptDatabase(let database):
      try container.encode(NamedDatabase(database: database), forKey: .adoptDatabase)
    case .beginRehearsal(let source): try container.encode(Named(name: source), forKey: .beginRehearsal)
    case .confirmRecovery: try container.encode([String: String](), forKey: .confirmRecovery)
    case .joinNetwork: try container.encode([String: String](), forKey: .joinNetwork)
    case .disableNetwork: try container.encode([String: String](), forKey: .disableNetwork)
    case .createSecret(let secret, let replaces):
      try container.encode(secret, forKey: replaces ? .replaceSecret : .createSecret)
    case .stageSecret(let secret): try container.encode(secret, forKey: .stageSecret)
    case .withdrawSecret(let secret): try container.encode(secret, forKey: .withdrawSecret)
    case .withholdSecret(let secret): try container.encode(secret, forKey: .withholdSecret)
    case .renewCertificate(let name): try container.encode(Named(name: name), forKey: .renewCertificate)
    case .removeSecret(let id): try container.encode(id, forKey: .removeSecret)
    case .release(let service, let node):
      try container.encode(Releasing(service: service.description, node: node), forKey: .release)
    case .moveIngress(let stack, let node):
      try container.encode(IngressMove(stack: stack, node: node), forKey: .moveIngress)
    case .addManager(let member): try container.encode(member, forKey: .addManager)
    case .replaceManager(let id, let member):
      try container.encode(Replacement(id: id, by: member), forKey: .replaceManager)
    case .removeManager(let id): try container.encode(ManagerRemoval(id: id), forKey: .removeManager)
    }
  }
}
