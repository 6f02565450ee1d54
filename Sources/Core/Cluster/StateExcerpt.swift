/// The parts of the state from which a node derives its plans. A query that a plan needs extends this protocol, and so
/// serves both `State` and `StateExcerpt`.
public protocol PlanningState {
  var cluster: String { get }
  var featureLevel: FeatureLevel { get }
  var settings: ClusterSettings { get }
  var nodes: SortedMap<String, Node> { get }
  var services: SortedMap<ServiceName, ServiceState> { get }
  var tasks: SortedMap<TaskID, Task> { get }
  var oneOffs: SortedMap<TaskID, Task> { get }
  var localVolumes: SortedMap<String, LocalVolume> { get }
  var volumeRecords: SortedMap<ServiceName, VolumeRecord> { get }
  var registryLogins: SortedMap<String, StackLogins> { get }
  var databases: SortedMap<String, Database> { get }
  var certificates: SortedMap<String, CertificateState> { get }
  var secrets: SortedMap<SecretID, StoredSecret> { get }
  var purgers: SortedMap<String, Purger> { get }
  var ingresses: SortedMap<String, IngressState> { get }
  var network: ClusterNetwork? { get }
  var access: Access { get }
}

extension State: PlanningState {}

/// A copy of only these parts. Purges, jobs' runs and most other entries leave them alone, and a plan holds for as long
/// as its excerpt is equal.
package struct StateExcerpt: PlanningState, Equatable, Sendable {
  package let cluster: String
  package let featureLevel: FeatureLevel
  package let settings: ClusterSettings
  package let nodes: SortedMap<String, Node>
  package let services: SortedMap<ServiceName, ServiceState>
  package let tasks: SortedMap<TaskID, Task>
  package let oneOffs: SortedMap<TaskID, Task>
  package let localVolumes: SortedMap<String, LocalVolume>
  package let volumeRecords: SortedMap<ServiceName, VolumeRecord>
  package let registryLogins: SortedMap<String, StackLogins>
  package let databases: SortedMap<String, Database>
  package let certificates: SortedMap<String, CertificateState>
  package let secrets: SortedMap<SecretID, StoredSecret>
  package let purgers: SortedMap<String, Purger>
  package let ingresses: SortedMap<String, IngressState>
  package let network: ClusterNetwork?
  package let access: Access

  package init(of state: borrowing State) {
    cluster = state.cluster
    featureLevel = state.featureLevel
    settings = state.settings
    nodes = state.nodes
    services = state.services
    tasks = state.tasks
    oneOffs = state.oneOffs
    localVolumes = state.localVolumes
    volumeRecords = state.volumeRecords
    registryLogins = state.registryLogins
    databases = state.databases
    certificates = state.certificates
    secrets = state.secrets
    purgers = state.purgers
    ingresses = state.ingresses
    network = state.network
    access = state.access
  }
}
