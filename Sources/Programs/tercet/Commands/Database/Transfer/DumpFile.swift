import Foundation
import SystemPackage

/// A dump to import, and how it gets into a database.
struct DumpFile: Sendable {
  private let path: String
  /// An archive's table of contents; nil for a dump in plain SQL.
  private let entries: [Substring]?
  let preamble: DumpPreamble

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
      let file = try FileHandle(forReadingFrom: URL(fileURLWithPath: path))
      defer { try? file.close() }
      entries = nil
      preamble = DumpPreamble(try file.read(upToCount: 16 << 20) ?? Data())
      return
    }
    let all = try await postgres.output(of: "pg_restore", ["--list", "--create", path], logsIn: false)
      .split(separator: "\n")
    let list = try Self.list(all.filter { $0.contains(" DATABASE - ") || $0.contains(" EXTENSION - ") })
    let text = try await postgres.output(
      of: "pg_restore", ["--create", "--use-list", list.path, "--file", "-", path], logsIn: false)
    withExtendedLifetime(list) {}
    // Without `--create`, pg_restore passes over the database's own entries.
    entries = all
    preamble = DumpPreamble(Data(text.utf8))
  }

  /// Runs `first` and then the dump in one transaction. If anything fails, no COMMIT reaches the server.
  ///
  /// - Returns: the extensions' tables whose rows were left out.
  func load(
    after first: String, into target: ImportTarget, mayOmitRows: Bool, _ postgres: PostgresClient,
    progress: @escaping @Sendable (String) -> Void
  ) async throws -> Set<String> {
    func run(_ inputs: [FileDescriptor]) async throws -> Set<String> {
      // The dump's own BEGIN would get a warning.
      let begin = ["SET client_min_messages = error", "BEGIN", first].flatMap { ["--command", $0] }
      let (readEnd, writeEnd) = try FileDescriptor.pipe()
      async let incomplete = DumpFilter(readOnly: target.readOnly, mayOmitRows: mayOmitRows).copy(
        inputs, to: writeEnd)
      try await postgres.run("psql", PostgresClient.psql + begin + ["--file", "-"], input: readEnd)
      return try await incomplete
    }
    guard let entries else {
      let (text, end) = preamble.omitting(target.omits)
      let head = try ScratchFile(holding: text)
      let tail = try ScratchFile(holding: Data("\nCOMMIT;\n".utf8))
      defer { withExtendedLifetime((head, tail)) {} }
      let input = try FileDescriptor.open(FilePath(path), .readOnly, options: .closeOnExec)
      try input.seek(offset: Int64(end), from: .start)
      return try await run([head.open(.readOnly), input, tail.open(.readOnly)])
    }
    let list = try Self.list(entries.filter { Self.subject(of: $0).map(target.omits) != true })
    defer { withExtendedLifetime(list) {} }
    let (readEnd, writeEnd) = try FileDescriptor.pipe()
    let options = [
      "--single-transaction", "--no-owner", "--no-privileges", "--no-tablespaces", "--no-publications",
      "--no-subscriptions", "--verbose", "--use-list", list.path, "--file", "-", path,
    ]
    async let restoring: Void = postgres.run(
      "pg_restore", options, logsIn: false, output: writeEnd, progress: progress)
    let incomplete = try await run([readEnd])
    try await restoring
    return incomplete
  }

  private static func list(_ entries: [Substring]) throws -> ScratchFile {
    try ScratchFile(holding: Data((entries.joined(separator: "\n") + "\n").utf8))
  }

  /// Reads entries such as `3402; 0 0 COMMENT - EXTENSION pg_trgm ` and `6; 2615 16386 SCHEMA - gis OWNER`.
  private static func subject(of entry: Substring) -> DumpPreamble.Subject? {
    let words = entry.split(separator: " ", omittingEmptySubsequences: false).dropFirst(3).dropLast()
    func name(after kind: [Substring]) -> String? {
      words.starts(with: kind) ? words.dropFirst(kind.count).joined(separator: " ") : nil
    }
    if name(after: ["COMMENT", "-", "EXTENSION"]) != nil { return .extensionComment }
    if let name = name(after: ["EXTENSION", "-"]) { return .extension(name) }
    return (name(after: ["SCHEMA", "-"]) ?? name(after: ["COMMENT", "-", "SCHEMA"])).map { .schema($0) }
  }

  /// Whether the dump is plain SQL; false for an archive.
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
