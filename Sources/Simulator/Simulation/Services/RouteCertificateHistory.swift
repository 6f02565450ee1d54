import Cluster
import Raft

/// When each issued certificate was committed. It tells how far a route may go back after a recovery.
struct RouteCertificateHistory: Sendable {
  private var commits: [(index: Index, name: String, serial: Int)] = []
  /// For each serial that a recovery has lost, the newest of the same name that the log has kept, or -1.
  private var keptForLost: [Int: Int] = [:]

  mutating func note(_ state: State) {
    for (name, certificate) in state.certificates {
      guard let serial = certificate.issued.flatMap({ Int($0.serial) }) else { continue }
      note(serial, of: name, at: state.appliedIndex)
    }
  }

  mutating func note(_ serial: Int, of name: String, at index: Index) {
    if !commits.contains(where: { $0.serial == serial }) { commits.append((index, name, serial)) }
  }

  mutating func loseEntries(after last: Index) {
    for lost in commits where lost.index > last {
      keptForLost[lost.serial] = commits.last { $0.name == lost.name && $0.index <= last }?.serial ?? -1
    }
    commits.removeAll { $0.index > last }
  }

  func mayReturn(from old: Int, to new: Int) -> Bool { keptForLost[old].map { new >= $0 } ?? false }
}
