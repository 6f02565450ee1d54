import APIDocuments

extension Checkup {
  /// The problems with the nodes' programs, and a line for each node that lists its other programs.
  var programs: ([Problem], [String]) {
    let found = nodes.flatMap { node in (node.programs ?? []).flatMap { problems(with: $0, on: node.node) } }
    let lines = nodes.compactMap { node -> String? in
      let others = (node.programs ?? []).filter { problems(with: $0, on: node.node).isEmpty }
      return others.isEmpty ? nil : "\(node.node): " + others.map(\.summary).joined(separator: ", ")
    }
    let all = found + dueRestarts
    return (all, all.isEmpty && lines.isEmpty ? ["no node reports any"] : lines)
  }

  private static let remedies = [
    "lego": "install Debian's lego on every manager",
    "restic": "install Debian's restic on every node with Docker",
  ]

  private var dueRestarts: [Problem] {
    let programs = nodes.compactMap { node -> Problem? in
      guard let due = node.restartsDue, !due.isEmpty else { return nil }
      return (.warning, "\(node.node): \(due.summary)", "run `tercet maintain --pending`")
    }
    let servers = (status?.databases ?? []).flatMap { database in
      database.nodesWithReplacedFiles.map { node -> Problem in
        (
          .warning, "\(node): the server of database \(database.name) runs replaced files",
          "run `tercet db restart \(database.name) --pending`"
        )
      }
    }
    return programs + servers
  }

  private func problems(with program: ProgramVersion, on node: String) -> [Problem] {
    var problems: [Problem] = []
    if let error = program.error {
      problems.append(
        (
          .warning, "the version of \(program.title) on \(node) is unknown: \(error)",
          Self.remedies[program.name] ?? "check that it runs, and its section in tercetd.yaml"
        ))
    }
    if let installed = program.installedVersion {
      problems.append(
        (
          .warning, "\(node) runs \(program.summary), but \(installed) is installed",
          "run `tercet maintain --pending`"
        ))
    }
    if let warning = program.warning(on: node) {
      problems.append(
        (.warning, warning, "install a tested version, or try your stacks and a failover with this one first")
      )
    }
    if program.firewallBackend?.hasPrefix("nftables") == true {
      problems.append(
        (
          status?.network == nil ? .warning : .error,
          "\(node) runs \(program.summary), whose firewall backend drops the cluster network's packets",
          #"set "firewall-backend": "iptables" in /etc/docker/daemon.json, and restart Docker"#
        ))
    }
    return problems
  }
}
