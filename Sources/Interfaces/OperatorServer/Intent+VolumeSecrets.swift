import Cluster
import ClusterAuthority

extension Intent {
  /// Gives each shared volume of a deploy 32 random bytes, because the state cannot draw any. It keeps a volume's first.
  func addingVolumeSecrets() -> Intent {
    guard case .deploy(var stack) = self, let volumes = stack.sharedVolumes else { return self }
    for place in volumes.indices { stack.sharedVolumes?[place].secret = newFingerprintKey() }
    return .deploy(stack)
  }
}
