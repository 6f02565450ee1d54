public import WireFormat

/// Why an intent is refused for the sake of a shared volume.
public struct SharingRefusal: Hashable, Sendable {
  /// Each comment says what the refusal's `subject` is.
  public enum Cause: UInt64, Hashable, Sendable {
    case invalidName = 0
    /// The database.
    case unknownDatabase = 1
    /// The database.
    case databaseWithoutService = 2
    case noNetwork = 3
    /// The volume that has the source, or the key, as `stack/volume`.
    case nameTaken = 4
    /// The present key and database, in the words of the message.
    case moved = 5
    /// The declaration with `x-backup` or `x-disposable`, as `stack/volume`.
    case declaredAsLocal = 6
    /// The database.
    case losesBackup = 7
    case awaitsRestore = 8
    /// The service that mounts it in that way.
    case foreignDriver = 9
    case severalCopies = 10
    /// The service.
    case stillMounted = 11
    case beingDeleted = 12
    /// The database.
    case inDatabase = 13
    /// The database.
    case tooMany = 14
    case unknown = 15
    /// A decision of the leader rests on an earlier state.
    case outdated = 16
    /// The name of the database or of its owner.
    case reservedName = 17
  }

  public var cause: Cause
  /// The volume's source.
  public var volume: String
  public var subject: String

  package init(_ cause: Cause, volume: String, subject: String = "") {
    self.cause = cause
    self.volume = String(volume.prefix(255))
    self.subject = String(subject.prefix(255))
  }

  var outcome: Outcome { .refused(.coded(.sharing(self))) }
}

extension SharingRefusal: CustomStringConvertible {
  public var description: String {
    switch cause {
    case .invalidName: "shared volume \(volume) needs a fixed name of its own, without placeholders"
    case .unknownDatabase:
      "shared volume \(volume) names \(subject), which is not a database of its stack; declare it under `x-databases`"
    case .databaseWithoutService:
      "the nodes reach shared volume \(volume) at the address of database \(subject), which has none; give the "
        + "database a name for services, such as `service: db`"
    case .noNetwork: "shared volume \(volume) needs the cluster network; see `tercet network --help`"
    case .nameTaken:
      "shared volume \(volume) has the name or the key of \(subject); choose another, or delete that volume with "
        + "`tercet volume remove`"
    case .moved:
      "the files of shared volume \(volume) are stored under \(subject); keep both, or copy the files to a new volume"
    case .declaredAsLocal:
      "volume \(volume) is shared, and its database's backups include it; remove `x-backup` or `x-disposable` from "
        + subject
    case .losesBackup:
      "volume \(volume) has backups, and would have none in database \(subject); give that database a `backup`"
    case .awaitsRestore: "volume \(volume) awaits a restore; restore it before you share it"
    case .foreignDriver:
      "\(subject) mounts volume \(volume) with a plugin or a file system of its own, which Tercet cannot copy; share "
        + "a volume with a new name, and copy the files into it"
    case .severalCopies:
      "volume \(volume) may have other files on each node, and only one copy can be shared. First deploy its services "
        + "with one replica and without `\(Service.movableLabel)`, or choose the copy of an unused volume with "
        + "`tercet volume accept \(volume) --node NODE`. To begin empty, give the shared volume a new name"
    case .stillMounted:
      "the files of volume \(volume) are in its database, and \(subject) would start without them; keep `x-shared`, "
        + "or copy the files to a volume with another name first"
    case .beingDeleted:
      "shared volume \(volume) is being deleted; try again when `tercet volume ls` no longer has it"
    case .inDatabase:
      "database \(subject) holds the files of shared volume \(volume); deploy the stack without that volume, and run "
        + "`tercet volume remove \(volume)` first"
    case .tooMany:
      "database \(subject) has no room for volume \(volume): it may hold "
        + "\(SharedVolumeSpecification.maximumPerDatabase) shared volumes"
    case .reservedName:
      "shared volume \(volume) needs the names that begin with \(FileStore.prefix), and its database uses \(subject); "
        + "choose a database with another name and owner"
    case .unknown: "there is no shared volume \(volume); see `tercet volume ls`"
    case .outdated: "shared volume \(volume) has moved on"
    }
  }
}

extension SharingRefusal: WireRecord {
  public static let blank = Self(.invalidName, volume: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &cause)
    coder.field(2, &volume)
    coder.field(3, &subject)
  }
}

extension SharingRefusal.Cause: WireRepresentable {}
