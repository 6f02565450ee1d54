import APIClient
import APIDocuments
import ArgumentParser
import Foundation
import SystemPackage

extension DatabaseCommand {
  struct Import: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "import",
      abstract: "Loads a dump, or the content of another Postgres server, into an empty database.",
      discussion: """
        Large objects are included, and everything belongs to the database's owner afterwards. The import is one \
        transaction. This machine needs Postgres' client programs, which connect through the operator API. A source \
        server is first dumped into TMPDIR (/var/tmp); give its password in PGPASSWORD or ~/.pgpass, and stop its \
        writers first. It warns before it changes the order of text, and asks on a terminal.

        Examples:
          tercet db import plone plone.dump
          tercet db import plone --from postgresql://plone@old.example.org/plone
        """)

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @Argument(help: "A file or directory that pg_dump has made, or - for standard input.")
    var dump: String?

    @Option(help: ArgumentHelp("A running server, as a URL or `host=… dbname=…`.", valueName: "connection"))
    var from: String?

    @Flag(help: "First drop the owner's objects in the database, in the same transaction.")
    var replace = false

    @Option(
      help: ArgumentHelp(
        "For --replace: the database's name again; required without a terminal.", valueName: "name"))
    var confirm: String?

    @Flag(name: .shortAndLong, help: "Do not ask if the order of text changes.")
    var yes = false

    @Flag(help: "Leave out the rows of extensions' tables to which the owner may not write.")
    var withoutExtensionRows = false

    @OptionGroup var programs: ProgramOptions
    @OptionGroup var cluster: ClusterOptions

    /// The output with `--json`.
    private struct Document: Encodable {
      let database: String
      let tables: Int
      let largeObjects: Int
      /// The warnings; missing if there are none.
      let warnings: [String]?
    }

    /// The owner's tables that are not part of an extension, all large objects, and the other sessions of its logins.
    private static let counts = """
      SELECT (SELECT count(*) FROM pg_class c WHERE relkind IN ('r', 'p') AND relpersistence <> 't'
          AND pg_get_userbyid(relowner) = current_user AND NOT EXISTS (
            SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')),
        (SELECT count(*) FROM pg_largeobject_metadata),
        (SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name <> 'tercet'
          AND (usename = current_user
            OR usesysid IN (SELECT member FROM pg_auth_members WHERE pg_get_userbyid(roleid) = current_user)))
      """

    func validate() throws {
      guard (dump == nil) != (from == nil) else { throw ValidationError("Give either a dump or --from.") }
      if from?.contains(/(?:^|[\s?&])password\s*=|^\w+:\/\/[^\/@]*:[^\/@]*@/) == true {
        throw ValidationError(
          "--from must not hold a password, which other users would see in `ps`; use PGPASSWORD or ~/.pgpass."
        )
      }
    }

    func run(with client: OperatorClient) async throws {
      try await PostgresClient.connect(to: database, binaries: programs.binaries, client: client) {
        try await load(into: $0)
      }
    }

    private func load(into postgres: PostgresClient) async throws {
      let progress = TransferProgress(isSilent: cluster.json)
      var warnings: [String]
      do {
        try await checkTarget(postgres, asks: true)
        let scratch = try await fetch(postgres, progress)
        let file = try await DumpFile(
          path: scratch?.path ?? dump ?? "", name: scratch == nil ? dump ?? "" : "the input", postgres)
        let target = try await ImportTarget.read(postgres)
        warnings = try compare(file.preamble, with: target, postgres)
        // The dump may have taken long.
        if scratch != nil { try await checkTarget(postgres, asks: false) }
        let incomplete = try await file.load(
          after: replace ? ImportTarget.clearing : "SELECT", into: target, mayOmitRows: withoutExtensionRows,
          postgres
        ) {
          progress.show("importing \($0)")
        }
        for table in incomplete.sorted() {
          let warning =
            "the rows of \(table) are left out, because the owner may not write to this table of an extension"
          StandardError.line("tercet: warning: \(warning)")
          warnings.append(warning)
        }
        withExtendedLifetime(scratch) {}
      } catch let failure as CommandFailure {
        throw CommandFailure(failure.code, "\(failure.message ?? "it has failed"); nothing was imported")
      }
      progress.show("analyzing")
      _ = try await postgres.value("SET client_min_messages = error; ANALYZE")
      let (tables, objects, _) = try await Self.count(postgres)
      cluster.show(
        Document(
          database: database, tables: tables, largeObjects: objects,
          warnings: warnings.isEmpty ? nil : warnings),
        or: "imported into \(database): tables: \(tables), large objects: \(objects)")
    }

    /// Prints and returns the ways in which the database will differ from the source.
    private func compare(_ dump: DumpPreamble, with target: ImportTarget, _ postgres: PostgresClient) throws
      -> [String]
    {
      let order = target.orderWarning(from: dump.locale, to: database)
      let warnings =
        try target.check(dump.extensions, for: postgres.specification) + [order].compactMap(\.self)
      for warning in warnings { StandardError.line("tercet: warning: \(warning)") }
      if order != nil, dump.locale != nil, !yes, !cluster.json, isatty(STDIN_FILENO) == 1 {
        try Question.confirm("Import with another order?")
      }
      return warnings
    }

    private func checkTarget(_ postgres: PostgresClient, asks: Bool) async throws {
      let (tables, objects, sessions) = try await Self.count(postgres)
      let content = "\(database) is not empty (tables: \(tables), large objects: \(objects))"
      guard replace else {
        if tables + objects > 0 { throw CommandFailure(.error, "\(content); --replace drops its content") }
        return
      }
      // Connected clients would keep caches of the old content.
      guard sessions == 0 else {
        throw CommandFailure(
          .error, "\(database) has clients (sessions: \(sessions)); scale the services that use it to 0 first"
        )
      }
      if asks, tables + objects > 0 {
        try Question.confirm("\(content). This drops its content.", byTyping: database, given: confirm)
      }
    }

    /// Copies a source that cannot be read twice into a file; nil if the dump is a file already.
    private func fetch(_ postgres: PostgresClient, _ progress: TransferProgress) async throws -> ScratchFile?
    {
      if let dump, dump != "-" { return nil }
      let scratch = try ScratchFile()
      if let from {
        try await postgres.run(
          "pg_dump", ["--format", "custom", "--verbose", "--no-password", "--dbname", from], logsIn: false,
          output: scratch.open(.writeOnly)
        ) { progress.show("reading \($0)") }
        return scratch
      }
      let file = FileHandle(fileDescriptor: try scratch.open(.writeOnly).rawValue, closeOnDealloc: true)
      do {
        while let chunk = try FileHandle.standardInput.read(upToCount: 1 << 20), !chunk.isEmpty {
          try file.write(contentsOf: chunk)
        }
      } catch {
        throw CommandFailure(.error, "cannot copy the input into TMPDIR: \(error.localizedDescription)")
      }
      return scratch
    }

    private static func count(_ postgres: PostgresClient) async throws -> (
      tables: Int, objects: Int, sessions: Int
    ) {
      let answer = try await postgres.value(counts)
      let numbers = answer.split(separator: "|").compactMap { Int($0) }
      guard numbers.count == 3 else {
        throw CommandFailure(.error, "psql gave an unexpected answer: \(answer)")
      }
      return (numbers[0], numbers[1], numbers[2])
    }
  }
}
