import Raft

/// A state with only the parts from which a node derives its plans. Purges, jobs' runs and most other entries leave
/// them alone, so a plan that reads nothing else holds for as long as the excerpt does.
///
/// An excerpt is equal only to itself.
package final class StateExcerpt: Equatable, Sendable {
  /// Comparing the parts of two copies of a state takes constant time.
  package struct Parts: Equatable, Sendable {
    fileprivate let cluster: String
    fileprivate let featureLevel: FeatureLevel
    fileprivate let nodes: SortedMap<String, Node>
    fileprivate let services: SortedMap<ServiceName, ServiceState>
    fileprivate let tasks: SortedMap<TaskID, Task>
    fileprivate let oneOffs: SortedMap<TaskID, Task>
    fileprivate let volumeRecords: SortedMap<ServiceName, VolumeRecord>
    fileprivate let registryLogins: SortedMap<String, StackLogins>
    fileprivate let databases: SortedMap<String, Database>
    fileprivate let certificates: SortedMap<String, CertificateState>
    fileprivate let purgers: SortedMap<String, Purger>
    fileprivate let ingresses: SortedMap<String, IngressState>
    fileprivate let network: Indirect<ClusterNetwork?>
    fileprivate let workers: SortedMap<NodeID, ManagerMember>
    fileprivate let removedWorkers: [NodeID]

    package init(of state: State) {
      cluster = state.cluster
      featureLevel = state.featureLevel
      nodes = state.nodes
      services = state.services
      tasks = state.tasks
      oneOffs = state.oneOffs
      volumeRecords = state.volumeRecords
      registryLogins = state.registryLogins
      databases = state.databases
      certificates = state.certificates
      purgers = state.purgers
      ingresses = state.ingresses
      network = state.sharedNetwork
      workers = state.access.workers
      removedWorkers = state.access.removedWorkers
    }
  }

  /// All other parts are empty.
  package let state: State

  package init(_ parts: Parts) {
    var state = State(cluster: parts.cluster)
    state.featureLevel = parts.featureLevel
    state.nodes = parts.nodes
    state.services = parts.services
    state.tasks = parts.tasks
    state.oneOffs = parts.oneOffs
    state.volumeRecords = parts.volumeRecords
    state.registryLogins = parts.registryLogins
    state.databases = parts.databases
    state.certificates = parts.certificates
    state.purgers = parts.purgers
    state.ingresses = parts.ingresses
    state.sharedNetwork = parts.network
    state.access.workers = parts.workers
    state.access.removedWorkers = parts.removedWorkers
    self.state = state
  }

  package static func == (left: StateExcerpt, right: StateExcerpt) -> Bool { left === right }
}
