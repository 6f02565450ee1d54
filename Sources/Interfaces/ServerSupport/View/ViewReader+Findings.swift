import Cluster
import Quantities
import Timing

extension ViewReader {
  /// A server's own findings, and those that need the log or the other server's report.
  func findings(of database: Database, _ seen: DatabaseObservation, on node: String) -> [ServerFinding] {
    let name = database.specification.name
    var findings = seen.findings
    // Without a primary, as in a stopped switchover, that command is refused. A damaged primary is not copied.
    if node == database.mode.parts.secondary, let primary = database.primary,
      freshReport(of: primary)?.databases.contains(where: { $0.database == name && $0.isDamaged }) != true,
      let place = findings.firstIndex(where: { $0.kind == .damaged })
    {
      findings[place].message += "; `tercet db reinit \(name) \(node)` copies it again"
    }
    if seen.isReplayPaused {
      let remedy =
        database.isPaused ? "`tercet db resume \(name)`" : "`tercet db restart \(name) --node \(node)`"
      findings.append(ServerFinding(.replay, "WAL replay is paused; if it stays so, run \(remedy)"))
    }
    findings += [lag(of: seen), drift(of: database, seen, on: node)].compactMap(\.self)
    let primary = database.primary.flatMap { observation(of: name, on: $0) }
    findings += machineFindings(of: seen, primary: primary)
    if let finding = architecture(of: node, unlike: database.primary) { findings.append(finding) }
    let version = primary?.maintenance.version ?? 0
    if seen.lacks(version: version) {
      findings.append(
        ServerFinding(
          .version,
          "the database runs Postgres \(version), which this node lacks; install it, or name the directory of its "
            + "programs in postgres.otherBinaries"))
    }
    if node == database.primary, let locale = database.specification.parameters["lc_messages"],
      !DatabaseParameters.isEnglish(locale: locale)
    {
      findings.append(
        ServerFinding(
          .setting,
          "the parameter lc_messages is ignored, because Tercet parses Postgres' messages in English; remove it from "
            + "the stack file"))
    }
    return findings
  }

  /// A server's own incidents, and those that the primary has measured on it.
  func incidents(of database: Database, _ seen: DatabaseObservation, on node: String) -> [ServerIncident] {
    let own = seen.incidents.filter { !$0.concernsSecondary }
    guard node == database.mode.parts.secondary, let primary = database.primary else { return own }
    return own
      + (observation(of: database.specification.name, on: primary)?.incidents ?? []).filter(
        \.concernsSecondary)
  }

  /// Postgres replicates only within one architecture. Between x86 and ARM it starts, but `char` differs in its sign.
  private func architecture(of node: String, unlike primary: String?) -> ServerFinding? {
    guard let own = state.nodes[node]?.description.architecture,
      let other = primary.flatMap({ state.nodes[$0] })?.description.architecture, own != other
    else { return nil }
    return ServerFinding(
      .machine,
      "its architecture differs from the primary's (\(own), not \(other)), which Postgres does not support, so indexes "
        + "such as those of pg_trgm can miss rows there; use machines of one architecture for both servers")
  }

  /// Compares all that the database needs from a server's machine with the primary's.
  private func machineFindings(of seen: DatabaseObservation, primary: DatabaseObservation?) -> [ServerFinding]
  {
    var collations = [String]()
    var others = [String]()
    for own in seen.dependencies where !own.value.isEmpty {
      guard let other = primary?.dependencies[own.name], !other.isEmpty, other != own.value else { continue }
      if ["glibc", "ICU"].contains(own.name) {
        collations.append("\(own.name) \(own.value), not \(other)")
      } else {
        others.append("\(own.name): \(own.value), not \(other)")
      }
    }
    func finding(_ kind: ServerFinding.Kind, _ items: [String], _ text: (String) -> FailureText)
      -> ServerFinding?
    {
      let more = items.count > 6 ? ["\(items.count - 6) more"] : []
      return items.isEmpty ? nil : ServerFinding(kind, text((items.prefix(6) + more).joined(separator: "; ")))
    }
    return [
      finding(.collation, collations) {
        "its collation version differs from the primary's (\($0)), so after a failover indexes on text can miss "
          + "rows; run the same system release on both nodes, and restart their servers"
      },
      finding(.machine, seen.missingDependencies()) {
        "its machine lacks something that the database needs (\($0)), so queries or the next start fail there; "
          + "install it, and restart the server if this stays"
      },
      finding(.machine, others) {
        "its machine differs from the primary's (\($0)), so queries can fail or give other results after a "
          + "failover; install the same on both nodes"
      },
    ].compactMap(\.self)
  }

  private func lag(of seen: DatabaseObservation) -> ServerFinding? {
    guard let follower = seen.follower, follower.lags, !follower.isReplayPaused,
      let delay = follower.replayDelay
    else { return nil }
    let size = SizeText(bytes: follower.backlogBytes)
    let remedy =
      follower.isBlockedByReaders
      ? "it waits for queries on this server: end them, or lower max_standby_streaming_delay"
      : "a switchover waits for it: check this node's disk and load"
    return ServerFinding(
      .lag,
      "its WAL replay lags by \(size) and \(DurationText(delay).rounded()), so its readers see old data and a "
        + "failover takes longer; \(remedy)")
  }

  /// `ALTER SYSTEM` is not replicated, so such a setting ends with the next switchover.
  private func drift(of database: Database, _ seen: DatabaseObservation, on node: String) -> ServerFinding? {
    guard let other = database.members.first(where: { $0 != node }),
      let theirs = observation(of: database.specification.name, on: other)?.overrides
    else { return nil }
    let names = (seen.overrides ?? []).filter { !theirs.contains($0) }.map(\.name)
    guard let first = names.first else { return nil }
    return ServerFinding(
      .drift,
      "ALTER SYSTEM has set \(names.prefix(10).joined(separator: ", ")) here but not alike on \(other), so a "
        + "switchover changes that and a copy undoes it; use `parameters` in the stack file, and run "
        + "`ALTER SYSTEM RESET \(first)`\(names.count > 1 ? " and so on" : "")")
  }
}
