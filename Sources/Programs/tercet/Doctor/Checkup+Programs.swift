import APIDocuments

extension Checkup {
  /// The problems with the nodes' programs, and a line for each node that lists its other programs.
  var programs: ([Problem], [String]) {
    let found = nodes.flatMap { node -> [Problem] in
      let present = (node.programs ?? []).filter { !node.missingPrograms.map(\.rawValue).contains($0.name) }
      return present.flatMap { problems(with: $0, on: node.node) }
        + node.shortfalls(for: node.needs ?? []).map { shortfall -> Problem in
          (.warning, shortfall.message, shortfall.remedy)
        }
    }
    let lines = nodes.compactMap { node -> String? in
      let others = (node.programs ?? []).filter { problems(with: $0, on: node.node).isEmpty }
      return others.isEmpty ? nil : "\(node.node): " + others.map(\.summary).joined(separator: ", ")
    }
    let all = found + dueRestarts + unattendedUpgrades
    return (all, (all.isEmpty && lines.isEmpty ? ["no node reports any"] : lines) + unusedPrograms)
  }

  /// The programs that a node lacks, while nothing needs them.
  private var unusedPrograms: [String] {
    nodes.compactMap { node in
      let needed = (node.needs ?? []).map(\.program)
      let rows = node.missingPrograms.filter { !needed.contains($0.rawValue) }.map(\.row)
      let list = rows.map { "\($0.title) for \($0.feature)" }.joined(separator: ", ")
      return rows.isEmpty ? nil : "\(node.node) would need \(list); `tercet machine upgrade` installs that"
    }
  }

  private var unattendedUpgrades: [Problem] {
    nodes.compactMap { node -> Problem? in
      guard let upgrades = node.unattendedUpgrades else { return nil }
      guard upgrades.excludesServers else {
        return (
          .warning, "unattended upgrades may restart the servers of \(node.node) without a drain",
          "run there: cp /usr/share/tercet/apt/unattended-upgrades.conf /etc/apt/apt.conf.d/52tercet"
        )
      }
      guard upgrades.reboots else { return nil }
      return (
        .warning, "unattended upgrades may reboot \(node.node) while another node is down",
        "set Unattended-Upgrade::Automatic-Reboot to false in /etc/apt/apt.conf.d"
      )
    }
  }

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
          HostProgram(rawValue: program.name)?.isHelper == true
            ? "check that it is installed, and runs" : "check that it runs, and its section in tercetd.yaml"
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

extension NodeInspection {
  fileprivate var missingPrograms: [HostProgram] {
    (helpers ?? []).filter { !$0.isInstalled }.compactMap { HostProgram(rawValue: $0.name) }
  }
}
