import APIDocuments
import Cluster
import Timing

/// A top-level volume with one of Tercet's keys.
enum VolumeDeclaration: Equatable {
  case local(VolumeSpecification)
  case shared(SharedVolumeSpecification)

  var attributes: [Attribute] {
    switch self {
    case .local(let volume): volume.attributes
    case .shared(let volume):
      [Attribute("name", volume.source), Attribute("x-shared.database", volume.database)]
    }
  }

  /// - Parameter new: nil if the file no longer declares the volume.
  func effect(ofReplacementBy new: VolumeDeclaration?) -> String? {
    switch (self, new) {
    case (.shared, .shared?), (.local, .local?), (.local, nil): nil
    case (.shared(let old), _):
      "its files stay in database \(old.database) until `tercet volume remove \(old.source)`"
    case (.local(let old), .shared(let new)?):
      old.backup != nil && old.source == new.source
        ? "the database's backups replace its own, whose repository stays" : nil
    }
  }
}

extension Stack {
  /// The declarations, by the volumes' keys.
  var volumeDeclarations: [String: VolumeDeclaration] {
    var all: [String: VolumeDeclaration] = [:]
    for volume in volumes ?? [] { all[volume.name] = .local(volume.asDeclared) }
    for volume in sharedVolumes ?? [] { all[volume.name] = .shared(volume) }
    return all
  }
}

extension PlacementForecast.Sharing {
  /// The effect of the deploy that declares the volume.
  var effect: String {
    guard isNew else { return "it has the files that database \(database) has kept" }
    guard let copiedFrom else { return "it is created in database \(database); no local files are copied" }
    let stop = stopsServices ? ", with a short stop of its services" : ""
    return
      "its files on node \(copiedFrom) are copied into database \(database)\(stop); the local copy is kept"
  }
}

extension VolumeSpecification {
  var attributes: [Attribute] {
    guard let backup else { return [Attribute("name", source), Attribute("x-disposable", "true")] }
    let databaseKeys = ["backup.full_every", "backup.queue_limit", "backup.processes"]
    var all = backup.attributes.filter { !databaseKeys.contains($0.key) }
    for (key, command) in [
      ("before", procedure.before), ("after", procedure.after), ("check", procedure.check),
    ] {
      let text = command.joined(separator: " ")
      if !text.isEmpty {
        all.append(
          Attribute("backup." + key, text, isSecret: Attribute.carriesSecret(text), isFreeText: true))
      }
    }
    all += Attribute.optional("backup.profile", procedure.profile?.rawValue)
    all += Attribute.optional("backup.service", procedure.service)
    all += Attribute.optional("backup.stop", procedure.stops ? "true" : nil)
    all += Attribute.list("backup.not_during", procedure.excludedJobs)
    all += Attribute.optional("backup.database", procedure.database)
    all.append(Attribute("backup.time_limit", "\(procedure.timeLimit.milliseconds / 1_000)s"))
    return [Attribute("name", source)]
      + all.map { Attribute("x-" + $0.key, $0.value, isSecret: $0.isSecret, isFreeText: $0.isFreeText) }
  }

  /// The specification as its stack file has it.
  var asDeclared: VolumeSpecification {
    var result = self
    result.awaitsRestore = nil
    return result
  }
}
