package import APIDocuments
import Cluster

extension ViewReader {
  /// The answer to `GET /v1/export`. `ExportedParts` lists the parts of the state that it reads.
  package var export: ClusterExport {
    func definition(_ id: SecretID, _ version: String) -> SecretDefinition {
      SecretDefinition(id, version: version, content: state.secrets[id]?.content(of: version))
    }
    let stacks = state.stacks.compactMap(stack(named:)).map { stack in
      var stack = stack.withoutLocalPins
      // Docker's client can remove the services that these need, and an import would refuse them.
      let cache = stack.purger?.cache
      if !stack.services.contains(where: { $0.name == cache }) { stack.purger = nil }
      if state.publishers(ofStack: stack.name).isEmpty { stack.ingress = nil }
      let logins = state.logins(ofStack: stack.name)
      stack.images = logins.isEmpty ? nil : StackImages(logins: logins)
      let running = state.services.declared(inStack: stack.name).map(\.template)
      stack.builds = state.builds(ofStack: stack.name).filter { running.contains(where: $0.describes) }
      stack.secrets = stack.secrets?.map { definition($0.id, $0.version) }
      let certificates = state.certificates.values.filter { $0.stack == stack.name && !$0.isStandIn }.map {
        certificate in
        var specification = certificate.specification
        specification.keys = state.tls.keys(of: certificate)
        return specification
      }
      stack.certificates = certificates.isEmpty ? nil : certificates
      return stack
    }
    let created = state.secrets.values.filter { $0.stack == nil }.compactMap { secret in
      secret.current.map { definition(secret.id, $0) }
    }
    let earlier = stacks.flatMap(\.services).flatMap { $0.template.secrets ?? [] }
      .filter { $0.version != state.secrets[$0.id]?.current }
      .compactMap { mount in mount.version.map { definition(mount.id, $0) } }
    var export = ClusterExport(
      appliedIndex: state.appliedIndex, network: state.network?.settings, stacks: stacks, secrets: created,
      earlierSecrets: Set(earlier).sorted { ($0.id, $0.version) < ($1.id, $1.version) })
    if let network = state.network, network.encryption != .off { export.encrypted = true }
    export.settings = ClusterExport.Settings(state.settings)
    let withheld = created.map(\.id).filter { state.secrets[$0]?.isWithheld == true }
    if !withheld.isEmpty { export.withheldSecrets = withheld }
    export.labels = state.nodes.values.compactMap { node in
      node.assignedLabels.map { LabelChange(node: node.name, set: $0) }
    }
    export.localImages = localImages
    export.omissions = omissions
    export.soleCopies = state.soleCopies
    if case let names = state.restrictedOperators, !names.isEmpty {
      export.restrictedOperators = [state.cluster: names]
    }
    let histories = backedUp.map { ($0, $1.owners(in: state.cluster).map(BackupHistories.init)) }
    if !histories.isEmpty { export.histories = Dictionary(uniqueKeysWithValues: histories) }
    return export
  }

  private var localImages: [String] {
    let templates = state.services.values.map(\.specification.template)
    return Set(templates.filter { $0.imagePin?.ids.isEmpty == false }.map(\.image)).sorted()
  }

  private var backedUp: [(name: String, backups: Backups)] {
    state.databases.values.filter { $0.specification.backup != nil }.map {
      ($0.specification.name, $0.backups)
    }
      + state.volumes.values.filter { $0.specification.backup != nil }.map { ($0.name, $0.backups) }
  }

  /// One line for each thing that a recovery from an export would lack.
  var omissions: [String] {
    let unprotected = state.databases.values.map(\.specification).filter { $0.backup == nil }
    return [
      localImages.map(ClusterExport.omission(ofImage:)),
      unprotected.map { "database \($0.name) has no backup" },
      backedUp.filter { $0.backups.lastGoodBackup == nil }.map {
        ClusterExport.omission(ofFirstBackup: $0.name)
      },
      omittedFiles, omittedSharedVolumes, omittedNetworks,
    ].flatMap(\.self)
  }

  /// An export has no networks, only its services' declarations.
  private var omittedNetworks: [String] {
    let declared = state.services.values.flatMap(\.specification.internalNetworks)
    return state.createdInternalNetworks.filter { !declared.contains($0) }.map {
      "network \($0) is internal only by `docker network create --internal`"
    }
  }

  /// A shared volume returns with its database.
  private var omittedSharedVolumes: [String] {
    state.sharedVolumes.values.filter { !$0.isDeleted }.compactMap { volume in
      let database = volume.specification.database
      guard state.databases[database]?.specification.backup != nil else {
        return "volume \(volume.source) has no backup, because database \(database) has none"
      }
      return state.hasLiveOrigin(volume) ? "volume \(volume.source) is not in database \(database) yet" : nil
    }
  }

  private var omittedFiles: [String] {
    let unprotected = volumes().filter(\.isUnprotected).map(\.source)
    let mounts = state.services.values.flatMap(\.specification.template.mounts)
    let read = Set(mounts.filter { $0.isReadOnly && $0.isLocalStorage }.map(\.source))
    let index = VolumeIndex(state.storage)
    return unprotected.map { "\($0.hasPrefix("/") ? "host path" : "volume") \($0) has no backup" }
      + read.filter { !state.isShared($0) && index.writers(of: $0).isEmpty }.sorted()
      .map {
        "\($0) is mounted from the nodes"
      }
  }
}
