import Cluster
import Timing

extension Controllers {
  /// Commits whether a node has the data of a volume that would otherwise be restored.
  func decideAdoption(of volume: VolumeState, _ input: ControllerInput, _ pass: inout ControllerPass) {
    guard let node = volume.expected?.node else { return }
    let steps = input.report(of: node, within: settings.nodeHeardWithin)?.volumeSteps
    let verdict = steps?.first { $0.id == volume.searchID }?.outcome?.verdict
    guard verdict != nil || !input.state.nodes.has(node) else { return }
    pass.propose(.adoption(.volume(volume.name, isFound: verdict == .succeeded)))
  }
}
