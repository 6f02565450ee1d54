internal import Cluster
internal import Timing

/// The `x-backup` and `x-disposable` of the top-level volumes.
enum VolumeBackupReader {
  private static let keys = Keys(
    known: BackupReader.sharedKeys + [
      "profile", "service", "before", "after", "check", "stop", "time_limit", "not_during", "database",
    ],
    unsupported: [
      "full_every": "leave it out: every backup of a volume is complete, and stores only what is new",
      "queue_limit": "leave it out: it is only for databases",
      "processes": "leave it out: it is only for databases",
    ])

  /// The volumes, sorted by name; nil if there are none.
  static func read(_ definitions: VolumeDefinitions, in stack: Stack, secrets: SecretDefinitions)
    -> [VolumeSpecification]?
  {
    let volumes = definitions.declarations.compactMap { read($0, in: stack, secrets) }
    return volumes.isEmpty ? nil : volumes.sorted { $0.name < $1.name }
  }

  private static func read(
    _ declaration: VolumeDefinitions.Declaration, in stack: Stack, _ secrets: SecretDefinitions
  )
    -> VolumeSpecification?
  {
    let field = declaration.field
    let definition = declaration.record
    let isDisposable = definition["x-disposable"]?.bool() ?? false
    guard isDisposable || definition.keyElement("x-backup") != nil, field.checkName() else { return nil }
    var volume = VolumeSpecification(name: field.key, source: declaration.source, backup: nil)
    guard let key = definition.keyElement("x-backup") else { return volume }
    if isDisposable {
      key.error("the volume is disposable too", remedy: "remove `x-backup` or `x-disposable`")
    }
    guard let element = definition["x-backup"] else {
      key.error(
        "the backup has no repository", remedy: "write `repository: /a/directory` or `s3://BUCKET/PREFIX`")
      return nil
    }
    guard let record = Record(element, keys),
      let settings = BackupReader.read(record, in: element, secrets: secrets, isForDatabase: false)
    else { return nil }
    volume.backup = settings
    volume.procedure = procedure(record, in: stack)
    if let reason = volume.diagnostic, !element.reading.hasErrors { key.error(reason) }
    checkWriters(of: volume, in: stack, record, at: key)
    return volume
  }

  private static func procedure(_ record: Record, in stack: Stack) -> BackupProcedure {
    var procedure = BackupProcedure()
    procedure.profile = record["profile"]?.choice(["zodb": BackupProcedure.Profile.zodb])
    procedure.before = record["before"]?.command() ?? []
    procedure.after = record["after"]?.command() ?? []
    procedure.check = record["check"]?.command() ?? []
    procedure.stops = record["stop"]?.bool() ?? false
    procedure.timeLimit = record["time_limit"]?.duration() ?? procedure.timeLimit
    func name(_ element: Element, among known: [String], _ kind: String) -> String? {
      guard let text = element.nonEmptyText() else { return nil }
      if !known.contains(text), element.reading.surroundings.isWholeStack {
        element.error("the stack has no \(kind) `\(text)`")
      }
      return text
    }
    let jobs = stack.services.filter { $0.job != nil }.map(\.name)
    let databases = stack.databases.filter { $0.backup != nil }.map(\.name)
    procedure.service = record["service"].flatMap { name($0, among: stack.services.map(\.name), "service") }
    procedure.excludedJobs = (record["not_during"]?.oneOrMore ?? []).compactMap {
      name($0, among: jobs, "job")
    }
    procedure.database = record["database"].flatMap {
      name($0, among: databases, "database with `backup` named")
    }
    return procedure
  }

  private static func checkWriters(
    of volume: VolumeSpecification, in stack: Stack, _ record: Record, at key: Element
  ) {
    let mounts = stack.services.flatMap(\.template.mounts).filter { $0.source == volume.source }
    if mounts.contains(where: { !$0.isPlainDirectory }) {
      key.error(
        "a volume with a plugin or a file system of its own cannot be backed up",
        remedy:
          "mount it on the nodes, and bind a directory with `driver_opts: {type: none, o: bind, device: PATH}`"
      )
    }
    guard key.reading.surroundings.isWholeStack else { return }
    if mounts.allSatisfy(\.isReadOnly) {
      key.error(
        "no service of the stack writes to the volume", remedy: "put `x-backup` in the stack that does")
    }
    let named = stack.services.first { $0.name == volume.procedure.service }
    if !volume.procedure.check.isEmpty, named?.template.mounts(anyOf: [volume.source]) == false {
      record["service"]?.error("the service does not mount the volume, so `check` would not see it")
    }
  }
}
