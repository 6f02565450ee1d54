import Cluster

extension RandomValues {
  mutating func networkSettings() -> NetworkSettings {
    NetworkSettings(range: text(), port: int(), mtu: int())
  }

  mutating func networkChange() -> NetworkChange {
    switch below(8) {
    case 5: .encrypt(bool())
    case 6: .startEncryption
    case 7: .publicKey(node: text(), wireGuardKey())
    case 0: .enable(networkSettings())
    case 1: .disable
    case 2: .join
    case 3: .activate(networkSettings())
    default: .release(list { $0.taskID() })
    }
  }

  mutating func networkReport() -> NetworkReport {
    var report = NetworkReport()
    report.settings = optional { $0.networkSettings() }
    report.reached = texts()
    report.unused = list { $0.taskID() }
    report.error = optional { $0.failure() }
    report.publicKey = optional { $0.wireGuardKey() }
    report.isEncrypted = bool()
    report.dataPath = optional { $0.dataPathReport() }
    return report
  }

  private mutating func dataPathReport() -> DataPathReport {
    let steps: [DataPathStep] = [.name, .service, .database(text()), .peer(text())]
    let symptoms: [DataPathReport.Symptom] = [.dropped, .refused, .closed, .wrongAnswer, .unanswered]
    return DataPathReport(
      passed: list { steps[$0.below(4)] }, faults: list { .init(steps[$0.below(4)], symptoms[$0.below(5)]) },
      error: optional { $0.failure() })
  }

  private mutating func wireGuardKey() -> WireGuardKey {
    WireGuardKey(String(repeating: "k", count: 41) + "\(below(10))A=")!
  }

  mutating func serviceEndpoint() -> ServiceEndpoint {
    var endpoint = ServiceEndpoint()
    endpoint.aliases = aliases()
    endpoint.resolvesToTasks = bool()
    endpoint.httpPorts = list { $0.int() }
    endpoint.tcpPorts = list { $0.int() }
    endpoint.routes = optional { [$0.hostRoute()] + $0.list { $0.hostRoute() } }
    endpoint.routeTLS = optional { $0.routeTLS() }
    endpoint.routeOptions = optional { $0.routeOptions() }
    endpoint.internalNetworks = optional { [$0.text()] + $0.texts() }
    return endpoint
  }

  mutating func providedService() -> ProvidedService {
    ProvidedService(name: text(), networks: texts(), aliases: aliases())
  }

  mutating func purger() -> Purger {
    var purger = Purger(service: providedService(), cache: text(), port: int(), sites: texts())
    let headers = texts()
    purger.headers = headers.isEmpty ? nil : headers
    return purger
  }

  private mutating func aliases() -> [NetworkAlias] {
    list { NetworkAlias(name: $0.text(), network: $0.text()) }
  }
}
