import Cluster

extension ViewReader {
  /// A server's own findings, and those that need the log or the other server's report.
  func findings(of database: Database, _ seen: DatabaseObservation, on node: String) -> [ServerFinding] {
    let name = database.specification.name
    var findings = seen.findings
    if node == database.mode.parts.secondary, let place = findings.firstIndex(where: { $0.kind == .damaged })
    {
      findings[place].message += "; `tercet db reinit \(name) \(node)` copies it again"
    }
    if seen.isReplayPaused {
      let remedy =
        database.isPaused ? "`tercet db resume \(name)`" : "`tercet db restart \(name) --node \(node)`"
      findings.append(ServerFinding(.replay, "WAL replay is paused; if it stays so, run \(remedy)"))
    }
    let primary = database.primary.flatMap { observation(of: name, on: $0) }
    let differences = seen.collationVersions.compactMap { own -> String? in
      guard let other = primary?.collationVersions[own.name], other != own.value else { return nil }
      return "\(own.name) \(own.value), not \(other)"
    }
    if !differences.isEmpty {
      findings.append(
        ServerFinding(
          .collation,
          "its collation version differs from the primary's (\(differences.joined(separator: "; "))), so after a "
            + "failover indexes on text can miss rows; run the same system release on both nodes, and restart "
            + "their servers"))
    }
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
}
