import Raft

/// A state with only the parts from which a node derives its plans. Purges, jobs' runs and most other entries leave
/// them alone, so a plan that reads nothing else holds for as long as the excerpt does.
///
/// An excerpt is equal only to itself.
package final class StateExcerpt: Equatable, Sendable {
  /// All other parts are empty.
  package let state: State

  package init(of whole: borrowing State) {
    var state = State(cluster: whole.cluster)
    state.featureLevel = whole.featureLevel
    state.nodes = whole.nodes
    state.services = whole.services
    state.tasks = whole.tasks
    state.oneOffs = whole.oneOffs
    state.volumeRecords = whole.volumeRecords
    state.registryLogins = whole.registryLogins
    state.databases = whole.databases
    state.certificates = whole.certificates
    state.purgers = whole.purgers
    state.ingresses = whole.ingresses
    state.network = whole.network
    state.access.workers = whole.access.workers
    state.access.removedWorkers = whole.access.removedWorkers
    self.state = state
  }

  /// Leaves nothing out. Tests compare the plans from both kinds.
  package init(whole state: State) { self.state = state }

  /// Whether the state still has these parts. That takes constant time if they are copies.
  package func matches(_ whole: State) -> Bool {
    state.cluster == whole.cluster && state.featureLevel == whole.featureLevel && state.nodes == whole.nodes
      && state.services == whole.services && state.tasks == whole.tasks && state.oneOffs == whole.oneOffs
      && state.volumeRecords == whole.volumeRecords && state.registryLogins == whole.registryLogins
      && state.databases == whole.databases && state.certificates == whole.certificates
      && state.purgers == whole.purgers && state.ingresses == whole.ingresses
      && state.network == whole.network && state.access.workers == whole.access.workers
      && state.access.removedWorkers == whole.access.removedWorkers
  }

  package static func == (left: StateExcerpt, right: StateExcerpt) -> Bool { left === right }
}
