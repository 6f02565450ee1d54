import Cluster
import Timing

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
        all.append(Attribute("backup." + key, text, isSecret: Attribute.carriesSecret(text)))
      }
    }
    all += Attribute.optional("backup.profile", procedure.profile?.rawValue)
    all += Attribute.optional("backup.service", procedure.service)
    all += Attribute.optional("backup.stop", procedure.stops ? "true" : nil)
    all += Attribute.list("backup.not_during", procedure.excludedJobs)
    all += Attribute.optional("backup.database", procedure.database)
    all.append(Attribute("backup.time_limit", "\(procedure.timeLimit.milliseconds / 1_000)s"))
    return [Attribute("name", source)] + all.map { Attribute("x-" + $0.key, $0.value, isSecret: $0.isSecret) }
  }

  /// As its stack file has it.
  var asDeclared: VolumeSpecification {
    var result = self
    result.awaitsRestore = nil
    return result
  }
}
