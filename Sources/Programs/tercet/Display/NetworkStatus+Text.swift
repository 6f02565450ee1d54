import APIDocuments

extension NetworkStatus {
  var text: String {
    var lines = [
      "cluster network \(range), UDP port \(port), MTU \(mtu): \(active ? "active" : "not active")"
        + (encryption.map { $0 == .on ? ", encrypted" : ", not encrypted yet" } ?? "")
    ]
    lines += nodes.compactMap { node in node.error.map { "! node \(node.name): \($0)" } }
    lines += nodes.flatMap { node in
      (node.dataPath?.faults ?? []).map { "! node \(node.name): \($0.message); \($0.remedy)" }
    }
    if active, !notJoined.isEmpty {
      lines.append("! not joined yet: \(notJoined.joined(separator: ", ")); run `tercet network join`")
    }
    var subnets = TextTable(["node", "subnet", "tasks", "reaches"])
    for node in nodes {
      subnets.add([
        node.name, node.subnet, "\(node.tasks)",
        node.reaches.isEmpty ? "-" : node.reaches.joined(separator: ", "),
      ])
    }
    var addresses = TextTable(["service", "address"])
    for service in services { addresses.add([service.name, service.address]) }
    return (lines + ["", subnets.text] + (services.isEmpty ? [] : ["", addresses.text])).joined(
      separator: "\n")
  }
}
