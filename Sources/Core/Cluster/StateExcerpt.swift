/// The parts of the state from which a node derives its plans. A query that a plan needs extends this protocol, and so
/// serves both `State` and `StateExcerpt`.
public protocol PlanningState {
  var cluster: String { get }
  var settings: ClusterSettings { get }
  var nodes: NodeMap { get }
  var services: ServiceMap { get }
  var tasks: TaskMap { get }
  var oneOffs: TaskMap { get }
  var localVolumes: LocalVolumeMap { get }
  var sharedVolumes: SharedVolumeMap { get }
  var registryLogins: SortedMap<String, StackLogins> { get }
  var databases: DatabaseMap { get }
  var restoresOpenSegments: Bool { get }
  var certificates: CertificateMap { get }
  var secrets: SecretMap { get }
  var purgers: SortedMap<String, Purger> { get }
  var ingresses: IngressMap { get }
  var network: ClusterNetwork? { get }
  var access: Access { get }
  var pins: any VolumePins { get }
}

extension State: PlanningState {}

/// A copy of only these parts. Purges, jobs' runs and most other entries leave them alone, and a plan holds for as long
/// as its excerpt is equal.
package struct StateExcerpt: PlanningState, Equatable, Sendable {
  package let cluster: String
  package let settings: ClusterSettings
  package let nodes: NodeMap
  package let services: ServiceMap
  package let tasks: TaskMap
  package let oneOffs: TaskMap
  package let localVolumes: LocalVolumeMap
  package let sharedVolumes: SharedVolumeMap
  package let registryLogins: SortedMap<String, StackLogins>
  package let databases: DatabaseMap
  package let restoresOpenSegments: Bool
  package let certificates: CertificateMap
  package let secrets: SecretMap
  package let purgers: SortedMap<String, Purger>
  package let ingresses: IngressMap
  package let network: ClusterNetwork?
  package let access: Access

  package init(of state: borrowing State) {
    cluster = state.cluster
    settings = state.settings
    nodes = state.nodes
    services = state.services
    tasks = state.tasks
    oneOffs = state.oneOffs
    localVolumes = state.localVolumes
    sharedVolumes = state.sharedVolumes
    registryLogins = state.registryLogins
    databases = state.databases
    restoresOpenSegments = state.restoresOpenSegments
    certificates = state.certificates
    secrets = state.secrets
    purgers = state.purgers
    ingresses = state.ingresses
    network = state.network
    access = state.access
  }

  package var pins: any VolumePins {
    VolumeHomes(nodes: nodes, services: services, tasks: tasks, localVolumes: localVolumes)
  }
}
