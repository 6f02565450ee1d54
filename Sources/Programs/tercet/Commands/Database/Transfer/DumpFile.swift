import Foundation
import SystemPackage

/// A dump to import, and how it gets into a database.
struct DumpFile: Sendable {
  private let path: String
  /// The entries to restore; nil for a dump in plain SQL.
  private let list: ScratchFile?

  var isPlain: Bool { list == nil }

  /// Checks that the file is a complete dump, as far as that can be told without reading it all.
  ///
  /// - Parameter name: the file's name in messages.
  init(path: String, name: String, _ postgres: PostgresClient) async throws {
    self.path = path
    var isDirectory: ObjCBool = false
    guard FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory),
      FileManager.default.isReadableFile(atPath: path)
    else { throw CommandFailure(.error, "\(name) cannot be read") }
    if try !isDirectory.boolValue && Self.isPlain(path, name: name) {
      list = nil
      return
    }
    let entries = try await postgres.output(of: "pg_restore", ["--list", path], logsIn: false)
    let kept = entries.split(separator: "\n").filter { !Self.needsSuperuser($0) }
    let list = try ScratchFile()
    try Data((kept.joined(separator: "\n") + "\n").utf8).write(
      to: URL(fileURLWithPath: list.path), options: [])
    self.list = list
  }

  /// Runs `first` and then the dump in one transaction. If anything fails, no COMMIT reaches the server.
  func load(after first: String, _ postgres: PostgresClient, progress: @escaping @Sendable (String) -> Void)
    async throws
  {
    // The dump's own BEGIN would get a warning.
    let begin = ["SET client_min_messages = error", "BEGIN", first].flatMap { ["--command", $0] }
    let psql = PostgresClient.psql + begin + ["--file", "-"]
    guard let list else {
      let input = try FileDescriptor.open(FilePath(path), .readOnly, options: .closeOnExec)
      return try await postgres.run("psql", psql + ["--command", "COMMIT"], input: input)
    }
    let (readEnd, writeEnd) = try FileDescriptor.pipe()
    let options = [
      "--single-transaction", "--no-owner", "--no-privileges", "--no-tablespaces", "--no-publications",
      "--no-subscriptions", "--verbose", "--use-list", list.path, "--file", "-", path,
    ]
    async let restoring: Void = postgres.run(
      "pg_restore", options, logsIn: false, output: writeEnd, progress: progress)
    try await postgres.run("psql", psql, input: readEnd)
    try await restoring
  }

  /// Entries such as `3402; 0 0 COMMENT - EXTENSION pg_trgm`. The database has its schema `public` already.
  private static func needsSuperuser(_ entry: Substring) -> Bool {
    let words = entry.split(separator: " ").dropFirst(3)
    return words.starts(with: ["COMMENT", "-", "EXTENSION"]) || words.starts(with: ["SCHEMA", "-", "public"])
  }

  /// False for an archive.
  private static func isPlain(_ path: String, name: String) throws -> Bool {
    let file = try FileHandle(forReadingFrom: URL(fileURLWithPath: path))
    defer { try? file.close() }
    let head = try file.read(upToCount: 512) ?? Data()
    if head.starts(with: "PGDMP".utf8) || head.starts(with: "toc.dat".utf8) { return false }
    try file.seek(toOffset: max(try file.seekToEnd(), 512) - 512)
    let tail = String(decoding: try file.readToEnd() ?? Data(), as: UTF8.self)
    if tail.contains("-- PostgreSQL database dump complete"), !tail.contains("database cluster dump") {
      return true
    }
    let text = String(decoding: head, as: UTF8.self)
    let reason =
      if head.starts(with: [0x1f, 0x8b]) {
        "is compressed with gzip; use `zcat FILE | tercet db import DATABASE -`"
      } else if text.contains("-- PostgreSQL database cluster dump") {
        "is from pg_dumpall; dump the one database with pg_dump"
      } else if text.contains("-- PostgreSQL database dump") {
        "is cut off: its last lines are missing"
      } else {
        "is not a dump of pg_dump"
      }
    throw CommandFailure(.error, "\(name) \(reason)")
  }
}
