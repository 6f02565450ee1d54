/// A file in the data that `tercet db copy` has made. A standby receives it with the other files.
struct CopyMark: Equatable {
  let database: String
  /// The token of the copy's run.
  let token: String

  private static let file = "/tercet.copied"

  /// The mark, or nil for other data.
  static func read(in data: String) -> CopyMark? {
    let words = DurableFile.text(data + file)?.split(whereSeparator: \.isWhitespace) ?? []
    return words.count == 2 ? CopyMark(database: String(words[0]), token: String(words[1])) : nil
  }

  func write(in data: String, owner: Owner?) throws {
    try DurableFile.write("\(database) \(token)\n", to: data + Self.file, mode: 0o600, owner: owner)
  }

  /// The removed directories of a database that hold other copies than its newest one. A nightly copy would fill the
  /// disk with them. Data that no copy has made is never among them.
  ///
  /// - Parameter newest: the name that the database's directory has just got: a prefix, and a time of fixed length.
  static func superseded(by newest: String, prefix: String, of database: String, in parent: String)
    -> [RemovedDirectory]
  {
    func mark(_ name: String) -> CopyMark? {
      read(in: DatabaseDirectory(path: parent + "/" + name).data).flatMap {
        $0.database == database ? $0 : nil
      }
    }
    guard let own = mark(newest) else { return [] }
    return Directory.names(in: parent).filter { name in
      name.hasPrefix(prefix) && name.count == newest.count && mark(name).map { $0 != own } == true
    }.compactMap { RemovedDirectory(name: $0, in: parent) }
  }
}
