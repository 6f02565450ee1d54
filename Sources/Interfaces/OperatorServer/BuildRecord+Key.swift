import Cluster
import ClusterAuthority

extension Intent {
  /// Keys the hashes of a deployment's new builds. A stack keeps its key, so the same build gives the same record.
  func keyingBuilds(in state: State) -> Intent {
    guard case .deploy(var stack) = self, !stack.builds.isEmpty else { return self }
    let key = state.builds(ofStack: stack.name).last?.key ?? newFingerprintKey()
    stack.builds = stack.builds.map { record in
      // A record from an export has its key already.
      record.key == nil ? record.keyed(with: key, by: fingerprint(of:key:)) : record
    }
    return .deploy(stack)
  }
}
