import Glibc
import PostgresServer
import Testing

@Suite("The directories of removed databases")
struct RemovedDirectoryTests {
  private static let name = ".removed-my-shop-20260131T235959.123"

  /// The body gets the data directory, which has one removed directory with these further files.
  private static func withRemoved(files: [String] = [], _ body: (String, RemovedDirectory) throws -> Void)
    throws
  {
    var template = Array("/tmp/tercet-removed-XXXXXX".utf8CString)
    try #require(mkdtemp(&template) != nil)
    let root = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    defer { try? Directory.remove(root) }
    for file in ["data/PG_VERSION", "epoch"] + files { try create("\(name)/\(file)", in: root) }
    try body(root, try #require(try RemovedDirectory.all(in: root).first))
  }

  private static func create(_ file: String, in root: String) throws {
    var path = root
    for part in file.split(separator: "/").dropLast() {
      path += "/" + part
      try Directory.make(path, mode: 0o755, owner: nil)
    }
    try DurableFile.write("7\n", to: root + "/" + file)
  }

  @Test("only the driver's own names are listed, and a deletion follows no link")
  func deletion() throws {
    try Self.withRemoved { root, removed in
      let others = [
        ".removed-shop", ".removed-shop-old", Self.name + ".mine", ".removed--20260131T235959.123", "shop",
      ]
      for name in others { try Self.create("\(name)/data/PG_VERSION", in: root) }
      try #require(symlink(root + "/shop", removed.path + "/data/link") == 0)
      #expect(try RemovedDirectory.all(in: root) == [removed])
      #expect(removed.database == "my-shop" && removed.setAsideMilliseconds == 1_769_903_999_123)
      #expect(removed.epoch == 7 && removed.doubt == nil && !removed.isPartlyDeleted)
      try removed.delete()
      #expect(Directory.names(in: root) == others.sorted() && Directory.exists(root + "/shop/data"))
      #expect(throws: PostgresError.self) { try RemovedDirectory.all(in: root + "/none") }
    }
  }

  @Test("an interrupted deletion is listed as such, and is completed")
  func interruption() throws {
    try Self.withRemoved(files: ["data/postmaster.pid"]) { root, removed in
      try #require(rename(removed.path, removed.path.replacing(".removed-", with: ".deleting-")) == 0)
      let rest = try #require(try RemovedDirectory.all(in: root).first)
      #expect(rest.isPartlyDeleted && rest.doubt == nil && rest.database == "my-shop")
      try rest.delete()
      #expect(Directory.names(in: root).isEmpty)
    }
  }

  @Test(
    "files that show commits without a backup raise a doubt",
    arguments: [
      (["kept-3-commits-1/PG_VERSION"], true), (["unarchived/s/000000010000000000000002"], true),
      (["data/pg_wal/archive_status/000000010000000000000002.ready"], true), (["data/postmaster.pid"], true),
      (["data/postmaster.pid", "data/standby.signal"], false), (["kept-3-1/PG_VERSION"], false),
    ])
  func doubts(files: [String], isDoubted: Bool) throws {
    try Self.withRemoved(files: files) { _, removed in #expect((removed.doubt != nil) == isDoubted) }
  }

  @Test("a directory to which a database links stays, and so does a link to another disk")
  func obstacles() throws {
    try Self.withRemoved { root, removed in
      try Self.create("shop/epoch", in: root)
      try #require(symlink(removed.path + "/data", root + "/shop/data") == 0)
      #expect(removed.obstacle == "database shop links to it")
      #expect(throws: PostgresError.self) { try removed.delete() }
      try #require(rename(removed.path, root + "/.disk") == 0 && symlink(root + "/.disk", removed.path) == 0)
      #expect(removed.obstacle?.hasPrefix("it is a link") == true)
    }
  }
}
