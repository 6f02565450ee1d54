import Raft

@testable import Cluster

extension State {
  static let job = ServiceName(stack: "shop", service: "job")
  static let token = SecretID(.secret, "token")

  /// A state with something in every part, made by accepted intents alone.
  static let populated = Replica.populated(at: .current).state

  /// The one task of `shopWeb`. It is a cache, and pinned to node `a`.
  var webTask: DesiredTask { tasks(of: shopWeb)[0] }
}

extension Replica {
  /// The log that makes `State.populated`, at a level from `FeatureLevel.minimum`.
  static func populated(at level: FeatureLevel) -> Replica {
    var replica = Replica()
    replica.accept(
      .raise(level), .recovery(Recovery(survivor: NodeID(1), excluded: [], reason: "")),
      .register(described("a", cache: "varnish")), .register(described("b")),
      .network(.enable(NetworkSettings())), .network(.activate(NetworkSettings())))
    replica.addServices()
    replica.addDatabases()
    replica.addMembers()
    replica.accept(.ingress("shop", .assign("a", after: 0, reason: "", handover: nil)))
    for number in 1...2 {
      replica.apply(
        .purge([.address(host: nil, path: "/\(number)")]), request: RequestID(high: 1, low: UInt64(number)))
    }
    return replica
  }

  fileprivate mutating func addServices() {
    var web = Service(name: "web", template: template(published: 80), mode: .replicated(1))
    web.labels = [Setting(Service.cacheLabel, "true")]
    web.template.mounts = [Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "/data")]
    web.template.secrets = [SecretMount(State.token, target: "/token")]
    var job = Service(name: "job", template: template(), mode: .replicated(1))
    job.job = Job()
    var stack = Stack(name: "shop", services: [job, web])
    stack.secrets = [SecretDefinition(State.token, version: "1", content: SecretContent([1]))]
    stack.ingress = Ingress(addresses: ["10.0.0.9/24"])
    stack.certificates = [
      CertificateSpecification(
        name: "site", domains: ["www.shop.test"], email: "a@shop.test", directory: "https://issuer.test/dir")
    ]
    accept(.deploy(stack))
    let revision = state.appliedIndex
    let leaf = LeafCertificate(
      domains: ["www.shop.test"], directory: nil, serial: "0", issuedMilliseconds: 1_000,
      notAfterMilliseconds: 9_000_000_000)
    let bundle = CertificateBundle(chain: SecretContent([1]), key: SecretContent([2]), leaf: leaf)
    let keys = CertificateKeys(accountKey: SecretContent([3]), thumbprint: "t", bundle: bundle)
    accept(
      .certificate("shop/site", .prepare(keys)),
      .assign(remove: [], add: [task(1, on: "a", revision: revision)]),
      .oneOff(.run(shopWeb, node: "a")), .job(State.job, .run), .job(State.job, .stop))
  }

  fileprivate mutating func addDatabases() {
    var databases = [
      DatabaseSpecification(name: "db", zones: ["a", "b"], owner: "ana"),
      DatabaseSpecification(name: "old", zones: ["a"], port: 5_433, owner: "ana"),
    ]
    databases[0].service = ProvidedService(name: "db")
    var stack = Stack(name: "data", databases: databases)
    if state.featureLevel >= .sharesVolumes {
      stack.sharedVolumes = [SharedVolumeSpecification(name: "files", source: "data_files", database: "db")]
    }
    accept(.deploy(stack), .databaseChange("old", .remove))
    let modes: [Database.Mode] = [
      .initializing(primary: "a"), .solo(primary: "a"), .syncing(primary: "a", secondary: "b"),
    ]
    for (epoch, mode) in zip(UInt64(1)..., modes) {
      accept(.database(DatabaseStep(database: "db", expectedEpoch: epoch, mode: mode, systemIdentifier: 7)))
    }
    accept(.databaseChange("db", .acknowledged(epoch: 4, WALPosition(timeline: 1, lsn: LSN(100)))))
  }

  fileprivate mutating func addMembers() {
    accept(.managers(ManagerChange(removing: NodeID(3))))
    accept(.managerStep(.completed(state.appliedIndex)))
    accept(
      .managers(ManagerChange(adding: ManagerMember(id: 4, name: "m", zone: "a", address: "10.0.0.4"))),
      .managerStep(.disk(NodeID(4), Incarnation(high: 1, low: 1))),
      .access(.revoke(operator: "bob")), .access(.storeAuthority(key: SecretContent([1]))))
    for number in 1...2 {
      let name = "w\(number)"
      let worker = ManagerMember(
        id: NodeID.firstWorker + UInt64(number), name: name, zone: "a", address: "10.0.1.\(number)")
      accept(
        .access(
          .addToken(JoinToken(hash: name, purpose: .worker, expiresMilliseconds: 9_000, creator: "ana"))),
        .access(.redeem(Redemption(tokenHash: name, request: name, key: name, node: worker))))
    }
    accept(.access(.removeWorker("w2")))
  }
}
