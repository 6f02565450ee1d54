/// The parts of the state that an export is made from. An entry that leaves them equal needs no new export: a purge, a
/// job's run, a failover, a routine backup, or the record of an export itself.
///
/// The simulator's `export-is-current` compares the stored export with the real one, and so finds a part that is missing here.
struct ExportedParts: Equatable {
  private struct Secret: Equatable {
    let definition: SecretDefinition
    let stack: String?
    let isWithheld: Bool
  }

  private struct Histories: Equatable {
    let owners: [BackupOwner]
    let hasBackup: Bool
  }

  private let stacks: [String]
  private let serviceNames: [ServiceName]
  private let services: [Service]
  private let databases: [DatabaseSpecification]
  private let volumes: [VolumeSpecification]
  private let sharedVolumes: [[SharedVolumeSpecification]?]
  private let histories: [Histories]
  private let soleCopies: SoleCopies?
  private let restrictedOperators: [String]
  private let purgers: SortedMap<String, Purger>
  private let ingresses: [Ingress]
  private let logins: [[RegistryLogin]]
  private let builds: SortedMap<String, StackBuilds>
  private let secrets: [Secret]
  private let certificates: [CertificateSpecification]
  private let labels: [LabelChange]
  private let network: NetworkSettings?
  private let isEncrypted: Bool
  private let tolerance: Tolerance
  private let settings: [Setting]

  init(_ state: State) {
    let declared = state.services.filter { $0.1.updatedService == nil && !$0.1.isLeaving }
    stacks = state.stacks
    serviceNames = declared.map(\.0)
    services = declared.map(\.1.specification)
    databases = state.databases.values.map(\.specification)
    volumes = state.volumes.values.map(\.specification)
    sharedVolumes = state.stacks.map(state.sharedVolumes(ofStack:))
    histories = (state.databases.values.map(\.backups) + state.volumes.values.map(\.backups)).map {
      Histories(owners: $0.owners(in: state.cluster), hasBackup: $0.lastGoodBackup != nil)
    }
    soleCopies = state.soleCopies?.withoutPositions
    restrictedOperators = state.restrictedOperators
    purgers = state.purgers
    ingresses = state.ingresses.values.map(\.specification)
    logins = state.stacks.map(state.logins(ofStack:))
    builds = state.stackBuilds
    secrets = state.secrets.values.compactMap { secret in
      secret.current.map {
        Secret(
          definition: SecretDefinition(secret.id, version: $0, content: secret.content(of: $0)),
          stack: secret.stack, isWithheld: secret.isWithheld)
      }
    }
    certificates = state.certificates.values.filter { !$0.isStandIn }.map { certificate in
      var specification = certificate.specification
      specification.keys = state.tls.keys(of: certificate)
      return specification
    }
    labels = state.nodes.values.compactMap { node in
      node.assignedLabels.map { LabelChange(node: node.name, set: $0) }
    }
    network = state.network?.settings
    isEncrypted = (state.network?.encryption ?? .off) != .off
    tolerance = state.settings.tolerance
    settings = state.settings.values
  }
}

extension Intent {
  /// Whether the intent may change the export. False for the frequent intents, which spares them the
  /// comparison.
  var mayChangeExport: Bool {
    switch self {
    case .purge, .cachePositions, .flushCache, .elapsed, .slotData: false
    default: true
    }
  }
}
