import Foundation
import SystemPackage

/// Adapts pg_dump's SQL, line by line, to an older server and to the owner's rights. Line numbers stay the same.
struct DumpFilter: Sendable {
  /// An extension's table or sequence that dumps fill, and the owner may not.
  struct Relation: Decodable, Sendable {
    var schema: String
    var name: String
    /// The relation's name, with its schema, and quoted for SQL.
    var identity: String
  }

  private enum Position {
    case statements, rows
    /// In an omitted INSERT, whose strings may have several lines.
    case insert(isQuoted: Bool)
  }

  /// Postgres has this parameter from version 17.
  private static let timeout = (
    original: "SET transaction_timeout = 0;",
    portable: "SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'transaction_timeout';\n"
  )

  private let readOnly: [Relation]
  private let mayOmitRows: Bool
  private var position = Position.statements
  /// The comment before the present entry, from its name on; nil before the first entry.
  private var heading: Substring?
  /// The relation of the present entry, if its content is left out.
  private var omitted: Relation?
  private var isInLargeObjects = false
  /// The identities of the tables of which rows were left out.
  private(set) var incompleteTables: Set<String> = []

  init(readOnly: [Relation], mayOmitRows: Bool) {
    self.readOnly = readOnly
    self.mayOmitRows = mayOmitRows
  }

  /// The line's replacement, or nil if the line stays as it is. Both include their line break.
  mutating func replacement(for line: UnsafeRawBufferPointer) -> String? {
    switch position {
    case .rows:
      if line.count <= 4, line.starts(with: #"\."#.utf8) {
        position = .statements
      } else if let omitted {
        incompleteTables.insert(omitted.identity)
      }
      return omitted == nil ? nil : "\n"
    case .insert(let wasQuoted):
      let isQuoted = wasQuoted == line.count { $0 == UInt8(ascii: "'") }.isMultiple(of: 2)
      let ends = !isQuoted && line.suffix(3).contains(UInt8(ascii: ";"))
      position = ends ? .statements : .insert(isQuoted: isQuoted)
      return "\n"
    case .statements: return replacement(forStatement: line)
    }
  }

  private mutating func replacement(forStatement line: UnsafeRawBufferPointer) -> String? {
    if let start = ["-- Name: ", "-- Data for Name: "].first(where: { line.starts(with: $0.utf8) }) {
      let text = String(decoding: line, as: UTF8.self).dropFirst(start.count)
      heading = text
      omitted = readOnly.first { relation in
        ["TABLE DATA", "SEQUENCE SET"].contains {
          text.hasPrefix("\(relation.name); Type: \($0); Schema: \(relation.schema);")
        }
      }
    }
    guard let heading else {
      return line.starts(with: Self.timeout.original.utf8) ? Self.timeout.portable : nil
    }
    if line.starts(with: "COPY ".utf8), heading.contains("; Type: TABLE DATA;") {
      position = .rows
      return omitted == nil ? nil : "\n"
    }
    // A plain dump has a transaction around its large objects, whose end would commit the import halfway.
    if heading.contains("; Type: BLOBS;"), line.starts(with: (isInLargeObjects ? "COMMIT;" : "BEGIN;").utf8) {
      isInLargeObjects.toggle()
      return "\n"
    }
    guard let omitted else { return nil }
    guard line.starts(with: "INSERT INTO ".utf8) else {
      return line.starts(with: "SELECT pg_catalog.setval(".utf8) ? "\n" : nil
    }
    incompleteTables.insert(omitted.identity)
    position = .insert(isQuoted: false)
    return replacement(for: line)
  }
}

extension DumpFilter {
  /// Filters the inputs into a pipe, one after another, and closes all of them. Returns `incompleteTables`.
  func copy(_ inputs: [FileDescriptor], to pipe: FileDescriptor) async throws -> Set<String> {
    try await withCheckedThrowingContinuation { continuation in
      Thread.detachNewThread {
        // psql exits at its first error, and that must not end this process.
        var signals = sigset_t()
        sigaddset(&signals, SIGPIPE)
        pthread_sigmask(SIG_BLOCK, &signals, nil)
        var filter = self
        continuation.resume(with: Result { try filter.copyLines(inputs, to: pipe) })
      }
    }
  }

  private mutating func copyLines(_ inputs: [FileDescriptor], to pipe: FileDescriptor) throws -> Set<String> {
    var failure: CommandFailure {
      CommandFailure(.error, "cannot pass the dump to psql: \(Errno(rawValue: errno))")
    }
    let readers = inputs.map { fdopen($0.rawValue, "r") }
    let writer = fdopen(pipe.rawValue, "w")
    var buffer = UnsafeMutablePointer<CChar>?.none
    var capacity = 0
    defer {
      free(buffer)
      for case let stream? in readers + [writer] { fclose(stream) }
    }
    for reader in readers {
      guard let reader, let writer else { throw failure }
      while case let count = getline(&buffer, &capacity, reader), count > 0, let line = buffer {
        if let text = replacement(for: UnsafeRawBufferPointer(start: line, count: count)) {
          fputs(text, writer)
        } else {
          fwrite(line, 1, count, writer)
        }
        guard ferror(writer) == 0 else { throw failure }
        // The dump's COMMIT is still to come.
        if !mayOmitRows, let table = incompleteTables.first {
          throw CommandFailure(
            .error,
            "the dump has rows for \(table), a table of an extension to which the owner may not write; add "
              + "--without-extension-rows, and then load them as the superuser")
        }
      }
      guard feof(reader) != 0, fflush(writer) == 0 else { throw failure }
    }
    return incompleteTables
  }
}
