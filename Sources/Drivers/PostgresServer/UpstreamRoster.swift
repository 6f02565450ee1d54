internal import Support
internal import Synchronization

/// The `UpstreamProbe`s of a node's standbys, by the address of their primaries.
///
/// A lost node silences all its primaries at once. So only one probe for each address, the sentry, asks several times a second,
/// and wakes the others when its answer is late. A single server that falls silent runs into the WAL receiver's timeout.
final class UpstreamRoster: Sendable {
  private struct Member {
    var address: String
    var bell: Bell
    var isInTrouble = false
  }

  /// By database. Each probe has a thread of its own.
  private let members = Mutex<[String: Member]>([:])

  /// Records a probe's state, and wakes the others of its address if it gets into trouble or leaves.
  ///
  /// - Parameter address: nil if its standby does not stream.
  /// - Parameter isInTrouble: its answer is late, or its last attempt has failed.
  func update(_ database: String, address: String?, isInTrouble: Bool, bell: Bell) {
    members.withLock { members in
      let former = members[database]
      members[database] = address.map { Member(address: $0, bell: bell, isInTrouble: isInTrouble) }
      guard let former, former.address != address || isInTrouble && !former.isInTrouble else { return }
      for (name, member) in members where name != database && member.address == former.address {
        if !member.isInTrouble { member.bell.ring() }
      }
    }
  }

  /// Whether a probe has to ask often: it is in trouble, or it is the first of its address that is not.
  func isOnDuty(_ database: String) -> Bool {
    members.withLock { members in
      guard let own = members[database], !own.isInTrouble else { return true }
      return !members.contains {
        $0.key < database && $0.value.address == own.address && !$0.value.isInTrouble
      }
    }
  }
}
