import APIDocuments
import Cluster
import Manager

extension ViewReader {
  var redundancy: ClusterStatus.Redundancy {
    let voters = view.managers.filter(\.isVoter)
    let spares = view.managers.filter(\.isSpare).map(\.name)
    let warning: String? =
      switch voters.count {
      case 1 where !spares.isEmpty: soleVoterWarning(voters[0].name, spares: spares)
      case 1:
        "One manager: losing \(voters[0].name) \(costOfLosing(voters[0].name)). `tercet machine add` adds two more."
      case 2:
        "Two managers: losing either stops failover and every change. `tercet machine add` adds the third."
      default: nil
      }
    return .init(voters: voters.count, warning: warning)
  }

  private func soleVoterWarning(_ voter: String, spares: [String]) -> String {
    let hasCopies = state.databases.values.allSatisfy { $0.completeCopies != [voter] }
    let cost =
      hasCopies && !state.services.keys.contains { state.pins.pinnedNode(of: $0) == voter }
      ? "stops the cluster until you run `tercetd recover` on \(spares.joined(separator: " or "))"
      : costOfLosing(voter)
    return spares.count == 1
      ? "Two managers, and only \(voter) votes: losing it \(cost). `tercet machine add` adds the third."
      : "Only \(voter) votes until three managers are reachable: losing it \(cost)."
  }

  private func costOfLosing(_ node: String) -> String {
    let unreplicated = state.databases.values.filter { $0.completeCopies.allSatisfy { $0 == node } }
    var losses = unreplicated.map { database -> String in
      let name = database.specification.name
      guard let settings = database.specification.backup, database.backups.lastGoodBackup != nil else {
        return "all of database \(name), which has no backup"
      }
      // A directory may be a mount of another machine, which the cluster cannot tell.
      let proviso = settings.bucket == nil ? " (all of it, if \(settings.repository) is on \(node))" : ""
      return "about a minute of commits to database \(name)\(proviso)"
    }
    let pinned = state.services.keys.filter { state.pins.pinnedNode(of: $0) == node }
    if !pinned.isEmpty {
      losses.append("the volumes of " + pinned.map(\.description).joined(separator: ", "))
    }
    return "stops the cluster" + (losses.isEmpty ? "" : ", and loses " + losses.joined(separator: "; "))
  }
}
