import Cluster
import Raft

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
    findings += [lag(of: seen), drift(of: database, seen, on: node)].compactMap(\.self)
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

  private func lag(of seen: DatabaseObservation) -> ServerFinding? {
    guard let follower = seen.follower, follower.lags, !follower.isReplayPaused,
      let delay = follower.replayDelay
    else { return nil }
    let bytes = follower.backlogBytes
    let size = bytes >= 1 << 20 ? "\(bytes >> 20) MB" : "\((bytes + 1_023) >> 10) kB"
    let remedy =
      follower.isBlockedByReaders
      ? "it waits for queries on this server: end them, or lower max_standby_streaming_delay"
      : "a switchover waits for it: check this node's disk and load"
    return ServerFinding(
      .lag,
      "its WAL replay lags by \(size) and \(delay.milliseconds / 1_000) s, so its readers see old data and a "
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
