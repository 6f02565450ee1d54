public import WireFormat

/// A top-level volume of a stack file that has `x-shared`. Its files are in a database, and every node can mount them.
public struct SharedVolumeSpecification: Hashable, Codable, Sendable {
  /// The volume's key in the file, which also names its `FileStore`.
  public var name: String
  /// The name by which services mount the volume.
  public var source: String
  /// A database of the same stack.
  public var database: String
  /// Random text from which the mounts' passwords derive. The operator API adds it to each deploy, and the state keeps
  /// the first. JSON never has it.
  public var secret: String?

  private enum CodingKeys: String, CodingKey {
    case name, source, database
  }
}

extension SharedVolumeSpecification {
  /// Each volume costs a Postgres database, and on each of its nodes a process with several connections.
  public static let maximumPerDatabase = 10

  public init(name: String, source: String, database: String) {
    self.name = name
    self.source = source
    self.database = database
  }

  /// Whether the key and the source are fixed names, without placeholders.
  public var hasValidNames: Bool { isValidName(name) && VolumeSpecification.isValid(source: source) }
}

extension SharedVolumeSpecification: WireRecord {
  public static let blank = Self(name: "", source: "", database: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &source)
    coder.field(3, &database)
    coder.field(4, &secret)
  }
}
