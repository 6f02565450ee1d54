// Each resource owns a part of the state, with the rules that change it. A resource with few inputs is an extension of its
// part, and takes them as parameters. A larger one is a struct below: it changes its `var` fields, and only reads the rest.
// `State` keeps the rules that change several resources in one entry.

public typealias NodeMap = SortedMap<String, Node>
public typealias ServiceMap = SortedMap<ServiceName, ServiceState>
public typealias TaskMap = SortedMap<TaskID, DesiredTask>
public typealias JobMap = SortedMap<ServiceName, JobState>
public typealias LocalVolumeMap = SortedMap<String, LocalVolume>
public typealias VolumeMap = SortedMap<String, VolumeState>
public typealias SharedVolumeMap = SortedMap<String, SharedVolume>
public typealias DatabaseMap = SortedMap<String, Database>
public typealias SecretMap = SortedMap<SecretID, StoredSecret>
public typealias CertificateMap = SortedMap<String, CertificateState>
public typealias IngressMap = SortedMap<String, IngressState>

extension State {
  var log: LogContext {
    LogContext(cluster: cluster, level: featureLevel, index: appliedIndex, recoveries: recoveries)
  }

  public internal(set) var workloads: Workloads {
    get { Workloads(services: services, jobs: jobs, tasks: tasks, log: log, ingresses: ingresses) }
    set {
      services = newValue.services
      jobs = newValue.jobs
      tasks = newValue.tasks
    }
  }

  public internal(set) var storage: Storage {
    get {
      Storage(
        volumes: volumes, localVolumes: localVolumes, volumeRecords: volumeRecords, volumeMoves: volumeMoves,
        staleCopies: staleCopies, log: log, nodes: nodes, services: services, jobs: jobs, tasks: tasks,
        oneOffs: oneOffs, sharedVolumes: sharedVolumes, heldStacks: heldStacks, vacatedNodes: vacatedNodes,
        batches: batches)
    }
    set {
      volumes = newValue.volumes
      localVolumes = newValue.localVolumes
      volumeRecords = newValue.volumeRecords
      volumeMoves = newValue.volumeMoves
      staleCopies = newValue.staleCopies
    }
  }

  public internal(set) var backups: DatabaseBackups {
    get {
      DatabaseBackups(
        databases: databases, removedDatabases: removedDatabases, log: log, nodes: nodes, services: services,
        volumes: volumes, heldStacks: heldStacks)
    }
    set {
      databases = newValue.databases
      removedDatabases = newValue.removedDatabases
    }
  }

  public var ports: PublishedPorts {
    PublishedPorts(
      services: services, databases: databases, tunnelPort: network?.settings.port, level: featureLevel)
  }

  public internal(set) var tls: Certificates {
    get { Certificates(certificates: certificates, secrets: secrets, services: services, log: log) }
    set {
      certificates = newValue.certificates
      secrets = newValue.secrets
      services = newValue.services
    }
  }

  public var pins: any VolumePins {
    VolumeHomes(nodes: nodes, services: services, tasks: tasks, localVolumes: localVolumes)
      .inForce(at: featureLevel, or: volumeRecords)
  }
}
