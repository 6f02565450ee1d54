import APIClient
import APIDocuments
import ArgumentParser
import Foundation
import Quantities
import Synchronization
import SystemPackage

extension DatabaseCommand {
  struct Dump: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "dump",
      abstract: "Writes a consistent dump of a database, with its large objects.",
      discussion: """
        Runs pg_dump on the primary as the owner, while the database serves. This machine needs Postgres' client \
        programs, which connect through the operator API. The file is written as FILE.partial, and renamed when it \
        is complete.

        Examples:
          tercet db dump plone plone.dump
          tercet db dump plone - --format plain | gzip >plone.sql.gz
        """)

    enum Format: String, ExpressibleByArgument, CaseIterable {
      case custom, plain
    }

    @Argument(help: "The database's name.", completion: .names(.database))
    var database: String

    @Argument(help: "The file to write, or - for standard output.")
    var file: String

    @Option(help: "pg_dump's format; plain SQL is written without owners and privileges.")
    var format = Format.custom

    @Flag(help: "Replace the file if it exists.")
    var force = false

    @OptionGroup var programs: ProgramOptions
    @OptionGroup var cluster: ClusterOptions

    /// The output with `--json`.
    private struct Document: Encodable {
      let database: String
      let file: String
      let bytes: UInt64
    }

    func validate() throws {
      guard file == "-" else { return }
      if cluster.json {
        throw ValidationError("--json needs a file: the dump itself goes to standard output.")
      }
      if format == .custom, isatty(STDOUT_FILENO) == 1 {
        throw ValidationError("A dump in the custom format is binary; name a file or redirect the output.")
      }
    }

    func run(with client: OperatorClient) async throws {
      try await PostgresClient.connect(to: database, binaries: programs.binaries, client: client) {
        try await write(from: $0)
      }
    }

    private func write(from postgres: PostgresClient) async throws {
      guard file != "-" else { return try await dump(postgres, [], to: .standardOutput) }
      if let type = try? FileManager.default.attributesOfItem(atPath: file)[.type] as? FileAttributeType {
        guard type == .typeRegular else { throw CommandFailure(.error, "\(file) is not a regular file") }
        guard force else { throw CommandFailure(.error, "\(file) exists; --force replaces it") }
      }
      let partial = file + ".partial"
      unlink(partial)
      let descriptor = open(partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
      guard descriptor >= 0 else { throw Self.failure("write", partial) }
      close(descriptor)
      defer { unlink(partial) }
      // With a file's name, pg_dump syncs it.
      try await dump(postgres, ["--file", partial], to: nil)
      guard rename(partial, file) == 0 else { throw Self.failure("rename", partial) }
      let bytes = try FileManager.default.attributesOfItem(atPath: file)[.size] as? UInt64 ?? 0
      cluster.show(
        Document(database: database, file: file, bytes: bytes),
        or: "dumped \(database) to \(file) (\(SizeText(bytes: bytes)))")
    }

    private func dump(_ postgres: PostgresClient, _ arguments: [String], to output: FileDescriptor?)
      async throws
    {
      let progress = TransferProgress(isSilent: cluster.json)
      let portable = format == .plain ? ["--no-owner", "--no-privileges"] : []
      try await postgres.run(
        "pg_dump", ["--format", format.rawValue, "--verbose", "--no-password"] + portable + arguments,
        output: output
      ) { progress.show("dumping \($0)") }
    }

    private static func failure(_ verb: String, _ path: String) -> CommandFailure {
      CommandFailure(.error, "cannot \(verb) \(path): \(String(cString: strerror(errno)))")
    }
  }

  struct ProgramOptions: ParsableArguments {
    @Option(
      help: ArgumentHelp(
        "The directory of psql, pg_dump and pg_restore; otherwise Debian's for the server's version, otherwise PATH.",
        valueName: "directory"))
    var binaries: String?
  }
}

/// Prints the current step of a dump or an import to standard error.
final class TransferProgress: Sendable {
  private let isSilent: Bool
  private let last = Mutex("")

  init(isSilent: Bool) { self.isSilent = isSilent }

  func show(_ step: String) {
    let isNew = last.withLock { last in
      defer { last = step }
      return last != step
    }
    if isNew, !isSilent { StandardError.line(step) }
  }
}
