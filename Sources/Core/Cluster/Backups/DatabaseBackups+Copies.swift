public import WireFormat

// `tercet db copy` is an in-place restore of the target that reads another database's data. The run belongs to the
// target, so the source's state, server and repository are only read.

/// The data that replaces a database's own.
public struct CopySource: Hashable, Sendable {
  public var database: String
  /// The repository of another cluster; nil for a database of this one.
  public var repository: BackupSettings?
  /// SQL that the target's owner runs on the data before it serves; empty for none.
  public var script: String
  /// The files of shared volumes are copied despite the script, which cannot anonymise them.
  public var includesFiles = false

  /// Whether the target gets the source's files, for each shared volume whose key both have.
  public var copiesFiles: Bool { script.isEmpty || includesFiles }

  /// The script is in every manager's state until the run ends.
  public static let maximumScriptBytes = 256 << 10

  public init(database: String, repository: BackupSettings? = nil, script: String = "") {
    self.database = database
    self.repository = repository
    self.script = script
  }
}

extension CopySource: WireRecord {
  public static let blank = Self(database: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &database)
    coder.field(2, &repository)
    coder.field(3, &script)
    coder.field(4, &includesFiles)
  }
}

extension DatabaseBackups {
  /// The database of this cluster that a request copies; nil if it copies none, or another cluster's.
  public func source(of request: BackupRequest) -> Database? {
    request.source.flatMap { $0.repository == nil ? databases[$0.database] : nil }
  }

  /// Why the node cannot copy a source into the target; nil if it can.
  func refusalToCopy(_ source: CopySource, _ request: BackupRequest, into target: Database, on node: String)
    -> String?
  {
    let name = source.database
    guard request.isInPlace, isValidName(name) else { return "the source of the copy is invalid" }
    // The manager needs a database of that name, so it can be neither renamed nor replaced.
    guard name != "postgres", target.specification.name != "postgres" else {
      return
        "a database called postgres cannot take part in a copy; use `tercet db dump` and `tercet db import`"
    }
    guard source.script.utf8.count <= CopySource.maximumScriptBytes, !source.script.utf8.contains(0) else {
      return "the SQL must be text of at most \(CopySource.maximumScriptBytes >> 10) KiB"
    }
    if let repository = source.repository { return repository.diagnostic }
    guard let original = databases[name] else { return "there is no database \(name) to copy" }
    guard original.stack != target.stack else {
      return
        "it is in one stack with \(name), whose services would be stopped; deploy it in a stack of its own"
    }
    if let reason = releasedConflict(ofCopying: original) { return reason }
    guard original.specification.backup == nil else { return nil }
    if request.targetMilliseconds != nil || request.stopsAtBackup || request.label != nil
      || request.history != nil
    {
      return "\(name) has no `backup:`, so only its present state can be copied"
    }
    return original.completeCopies.contains(node)
      ? nil : "\(name) has no `backup:`, and no server on \(node) to copy from; give it one of the two"
  }
}
