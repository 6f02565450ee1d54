import Cluster

extension RandomValues {
  mutating func edit() -> Edit {
    let change: Edit.Change
    switch below(8) {
    case 0:
      let login = optional { RegistryLogin(registry: $0.text(), username: $0.text(), secret: $0.text()) }
      change = .service(service(), stack: text(), login: login, restarts: bool())
    case 1: change = .rollBack(serviceName())
    case 2: change = .removeService(serviceName())
    case 3: change = .secret(secretDefinition(), stack: optional { $0.text() }, labels: settings())
    case 4: change = .removeSecret(secretID())
    case 5: change = .network(text(), labels: settings())
    case 6: change = .removeNetwork(text())
    default:
      let availability: Node.Availability? = optional { $0.raw(2) }
      change = .node(labelChange(), availability)
    }
    var edit = Edit(change, version: optional { $0.uint() }, document: optional { $0.text() })
    edit.isRollback = bool()
    edit.isInternal = bool()
    edit.deployment = optional { $0.uint() }
    return edit
  }
}
