public import Timing
public import WireFormat

/// A top-level volume of a stack file that has `x-backup` or `x-disposable`.
public struct VolumeSpecification: Hashable, Codable, Sendable {
  /// The volume's key in the file.
  public var name: String
  /// The name that Docker knows it by.
  public var source: String
  /// The backup settings, or nil for a disposable volume. The values of secrets are not filled in: see
  /// `SecretMap`.
  public var backup: BackupSettings?
  public var procedure = BackupProcedure()
  /// True only in a stack that `tercet cluster import` submits: a volume that is new to the cluster keeps its
  /// services from starting until it is restored.
  public var awaitsRestore: Bool?
}

/// How a volume that is in use gets a consistent copy, and how that is checked.
public struct BackupProcedure: Hashable, Codable, Sendable {
  public enum Profile: String, Hashable, Codable, Sendable {
    /// FileStorages are copied before their blobs, and never during a pack job.
    case zodb
  }

  public var profile: Profile?
  /// The stack's service that runs the commands; nil for the first one that writes to the volume.
  public var service: String?
  /// The commands are empty if there are none.
  public var before: [String]
  public var after: [String]
  public var check: [String]
  /// The volume's writers stop for a last pass.
  public var stops = false
  /// The time limit for each command, and for the stop.
  public var timeLimit: Duration = .seconds(600)
  /// The stack's jobs that never run during a backup.
  public var excludedJobs: [String]
  /// The database that refers to the volume's files, and is restored to the time of the volume's backup.
  public var database: String?
}

extension BackupProcedure {
  public init() {
    before = []
    after = []
    check = []
    excludedJobs = []
  }

  public static let timeLimits = Duration.seconds(1)...Duration.seconds(86_400)
}

extension VolumeSpecification {
  public init(name: String, source: String, backup: BackupSettings?) {
    self.name = name
    self.source = source
    self.backup = backup
  }

  public var usedSecrets: [SecretID] { backup?.secretSettings.map(\.id) ?? [] }

  /// Makes the specification deployable on a trial state that may lack its secrets.
  public mutating func replaceSecretsByPlaceholders() {
    for setting in backup?.secretSettings ?? [] {
      backup?[keyPath: setting.value] = "placeholder"
      backup?[keyPath: setting.name] = nil
    }
  }

  /// Whether the text is a volume's fixed name in Docker.
  package static func isValid(source: String) -> Bool {
    source.utf8.count <= 255 && isValidName(String(source.prefix(1)))
      && source.allSatisfy { isValidName("a\($0)") }
  }

  /// Why the volume cannot be deployed; nil if it can.
  package var diagnostic: String? {
    guard isValidName(name) else { return "the name is not valid" }
    guard let backup else { return nil }
    guard Self.isValid(source: source) else {
      return "a volume with backups needs a fixed name, without placeholders"
    }
    if !BackupProcedure.timeLimits.contains(procedure.timeLimit) {
      return "the backup's time_limit is not from one second to a day"
    }
    if procedure.stops, !procedure.before.isEmpty || !procedure.after.isEmpty {
      return "a backup that stops its service cannot run `before` or `after` in it"
    }
    return backup.diagnostic
  }
}

extension Mount {
  /// Whether the volume is a directory of the node even while no container mounts it.
  public var isPlainDirectory: Bool {
    switch kind {
    case .temporary: return false
    case .bind: return true
    case .volume(let driverOptions):
      guard options?.driver == nil else { return false }
      return driverOptions.allSatisfy { $0.name == "size" }
        || Self.boundDirectory(in: driverOptions) != nil
    }
  }

  /// The directory that the local driver's options bind a volume to; nil if they do something else.
  public static func boundDirectory(in driverOptions: [Setting]) -> String? {
    let flags = driverOptions["o"]?.split(separator: ",") ?? []
    guard flags.contains("bind") || flags.contains("rbind") else { return nil }
    return driverOptions["device"].flatMap { $0.hasPrefix("/") ? $0 : nil }
  }
}

// MARK: Encoding

extension VolumeSpecification: WireRecord {
  public static let blank = Self(name: "", source: "", backup: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &source)
    coder.field(3, &backup)
    coder.field(4, &procedure)
    coder.field(5, &awaitsRestore)
  }
}

extension BackupProcedure: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &profile)
    coder.field(2, &service)
    coder.field(3, &before)
    coder.field(4, &after)
    coder.field(5, &check)
    coder.field(6, &stops)
    coder.field(7, &timeLimit)
    coder.field(8, &excludedJobs)
    coder.field(9, &database)
  }
}

extension BackupProcedure.Profile: WireRepresentable {}
