internal import Cluster
internal import Foundation
internal import ProgramRunner
internal import Support
internal import Synchronization

internal import struct Timing.DurationText

/// One of the restic repositories of a volume, or of the cluster's exports. It works with restic 0.14, which has neither
/// exit codes nor JSON for its errors.
struct Restic: Sendable {
  let settings: BackupSettings
  /// The repository's number, from 1. See `BackupDestination`.
  private(set) var number = 1
  private var cache: String?
  private let firstPlace: String
  private let template: Program
  private let root: String
  let stallLimit: Duration

  /// restic encrypts every repository, so one without a `passphrase` gets this.
  static let defaultPassphrase = "tercet"
  /// Each repository adds half a second to a listing.
  static let mostRepositories = 8

  /// - Parameter root: the driver's directory.
  init(_ volume: VolumeSpecification, stack: String, root: String, stallLimit: Duration) throws {
    guard let settings = volume.backup, isValidName(stack), isValidName(volume.name),
      !settings.secretSettings.contains(where: { settings[keyPath: $0.value].isEmpty })
    else { throw VolumeError("the volume has no valid backup settings") }
    try self.init(settings, of: "\(stack)/\(volume.name)", root: root, stallLimit: stallLimit)
  }

  /// - Parameter name: `stack/volume`, or `ClusterBackup.name`.
  init(_ settings: BackupSettings, of name: String, root: String, stallLimit: Duration) throws {
    self.settings = settings
    self.root = root
    self.stallLimit = stallLimit
    cache = root + "/cache"
    var program = Program([try Program.installed("restic")], owner: root)
    let place = Self.place(of: name)
    firstPlace = settings.repository + place
    program.environment["RESTIC_REPOSITORY"] = "local:" + settings.repository + place
    program.environment["RESTIC_PASSWORD"] =
      settings.passphrase.isEmpty ? Self.defaultPassphrase : settings.passphrase
    program.environment["RESTIC_PROGRESS_FPS"] = "1"
    if let bucket = settings.bucket {
      program.environment["RESTIC_REPOSITORY"] =
        "s3:https://\(settings.endpoint)/\(bucket.name)\(bucket.path)\(place)"
      program.environment["AWS_ACCESS_KEY_ID"] = settings.accessKey
      program.environment["AWS_SECRET_ACCESS_KEY"] = settings.secretKey
      program.command += [
        "-o", "s3.region=\(settings.region)", "-o",
        "s3.bucket-lookup=\(settings.usesPathStyle ? "path" : "dns")",
      ]
      if !settings.authorityFile.isEmpty { program.command += ["--cacert", settings.authorityFile] }
    }
    template = program
  }

  /// A volume's path beneath the `repository`. No database can have this name.
  static func place(of name: String) -> String {
    name == ClusterBackup.name ? "/\(name)" : "/_volumes/\(name)"
  }

  /// The repository's place, for messages.
  var place: String { firstPlace + subdirectory }
  private var subdirectory: String { number == 1 ? "" : "/\(number)" }

  func repository(_ number: Int) -> Restic {
    var other = self
    other.number = number
    return other
  }

  /// The node's cache has intact copies of snapshots, indexes and trees, which hide their damage in the repository.
  ///
  /// - Parameter workspace: its cache begins empty, as a new machine's does. With nil, there is no cache.
  func withCache(of workspace: Workspace?) -> Restic {
    var other = self
    other.cache = workspace.map { $0.path + "/cache" }
    return other
  }

  /// restic 0.14 keeps the bad bytes that it has read once, also after the repository is intact again. The directories
  /// stay, because other volumes' runs share them.
  func forgetCachedTrees() async throws {
    guard let cache else { return }
    let packs = ["-type", "f", "-path", "*/data/??/*", "!", "-name", "tmp-*"]
    _ = try await Program(["find", cache] + packs + ["-delete"], owner: root).stream()
  }

  static func pattern(matching path: String) -> String {
    path.unicodeScalars.map { #"\*?["#.unicodeScalars.contains($0) ? "\\\($0)" : String($0) }.joined()
  }

  func program(_ arguments: [String]) -> Program {
    var program = template
    program.environment["RESTIC_REPOSITORY"]?.append(subdirectory)
    program.command += cache.map { ["--cache-dir", $0, "--cleanup-cache"] } ?? ["--no-cache"]
    program.command += arguments
    return program
  }

  var stall: VolumeError {
    VolumeError(
      "restic has made no progress for \(DurationText(stallLimit)); check \(settings.location)")
  }

  /// Runs a command that reports no progress of its own, and ends it when it moves under 1 MB within the stall limit.
  /// Retries and status lines stay below that.
  func run(
    _ command: Program, input: [UInt8]? = nil, keepsOutput: Bool = false,
    written: @escaping @Sendable (UInt64) -> Void = { _ in },
    errorLine: @escaping @Sendable (String) throws -> Void = { _ in }
  ) async throws -> Program.Ending {
    let watch = Watch()
    @Sendable func measure(_ process: pid_t) {
      guard let (bytesRead, bytesWritten) = Program.traffic(of: process) else { return }
      written(bytesWritten)
      let megabytes = (bytesRead &+ bytesWritten) >> 20
      watch.seen.withLock { seen in
        if megabytes != seen.done { watch.pulse.beat() }
        seen.done = megabytes
      }
    }
    let discard: @Sendable ([UInt8]) async throws -> Void = { _ in }
    return try await withDeadline(stallLimit, after: watch.pulse, throwing: stall) {
      let unread = Mutex(input)
      return try await command.stream(
        read: { unread.withLock { $0.take() } }, errorLine: errorLine, output: keepsOutput ? nil : discard,
        eachSecond: measure)
    }
  }

  // MARK: Reading

  /// The catalog of all the volume's repositories; nil if it has none yet. It writes nothing, not even a
  /// lock.
  func catalog(within limit: Duration = .seconds(60)) async throws -> VolumeCatalog? {
    let silence = VolumeError("\(settings.location) does not answer; check that this node reaches it")
    return try await withDeadline(limit, throwing: silence) {
      // The directory is never created, so that a missing mount does not fill the root disk.
      if settings.bucket == nil,
        try await Program(["test", "-d", settings.repository], owner: root).stream().code != 0
      {
        var error = VolumeError(
          "the directory \(settings.repository) does not exist on this node; create or mount it")
        error.isDirectoryMissing = true
        throw error
      }
      var catalog = VolumeCatalog()
      var exists = false
      var failure = VolumeError?.none
      for number in 1...Self.mostRepositories {
        do {
          guard try await repository(number).list(into: &catalog) else { break }
          exists = true
          // A damaged repository that loses its key as well must not take its successor's backups along.
          if catalog.backups.contains(where: { $0.repository == number }) { failure = nil }
        } catch let error as VolumeError {
          guard failure == nil, !Self.meansOutage(error.description) else { throw failure ?? error }
          failure = error
        }
      }
      if let failure { throw failure }
      return exists ? catalog : nil
    }
  }

  /// Reads the catalog again after a change. `tag` and `forget` can exit with 0 after a failure.
  func readBack() async throws -> VolumeCatalog {
    guard let catalog = try await withCache(of: nil).catalog() else {
      throw VolumeError("\(firstPlace) is gone")
    }
    return catalog
  }

  /// Returns whether this repository exists. restic exits with 0 if it cannot read a snapshot, or their list.
  private func list(into catalog: inout VolumeCatalog) async throws -> Bool {
    let unreadable = Mutex([String]())
    let trace = StackTrace()
    let ending = try await program(["snapshots", "--json", "--no-lock"]).stream(errorLine: { line in
      trace.take(line)
      for opening in ["could not load snapshot ", "Ignoring \""] where line.hasPrefix(opening) {
        unreadable.withLock { $0.append(String(line.dropFirst(opening.count).prefix(8))) }
      }
    })
    if ending.code == 0, !ending.message.contains("could not load snapshots") {
      try catalog.add(
        repository: number, snapshots: ending.output, unreadable: unreadable.withLock { $0.sorted() })
      return true
    }
    let isAbsent = ending.errorLines.contains {
      $0.contains("unable to open config file")
        && ($0.contains("no such file or directory") || $0.contains("The specified key does not exist"))
    }
    guard isAbsent else { throw failure("read", ending, cause: trace.cause) }
    return false
  }

  /// restic 0.15 added `restore --sparse`.
  func restoresSparseFiles() async throws -> Bool {
    let help = try await program(["restore", "--help"]).output(toDo: "run restic")
    return String(decoding: help, as: UTF8.self).contains("--sparse")
  }

  func restore(
    _ snapshot: String, to target: String, options: [String], written: @escaping @Sendable (UInt64) -> Void,
    errorLine: @escaping @Sendable (String) throws -> Void = { _ in }
  ) async throws {
    let damage = Mutex(String?.none)
    let ending = try await run(
      program(["restore", snapshot, "--no-lock", "--target", target] + options).filling(target),
      written: written,
      errorLine: { line in
        if line.contains("no space left on device") { throw VolumeError("the disk of \(target) is full") }
        if Self.meansDamage(line) { damage.withLock { $0 = $0 ?? line } }
        try errorLine(line)
      })
    guard ending.code != 0 else { return }
    let cause = damage.withLock { $0 }
    var error = failure("restore from", ending, cause: cause)
    if ending.code < 128, cause != nil || !Self.meansOutage(ending.message) { error.verdict = .damaged }
    throw error
  }

  /// The number of bytes that a snapshot holds of a file, such as `./Data.fs`; nil if it lacks the file.
  func contentLength(of name: String, in snapshot: String) async throws -> UInt64? {
    let watch = Watch()
    let dump = program(["dump", "--no-lock", snapshot, String(name.dropFirst())])
    let ending = try await withDeadline(stallLimit, after: watch.pulse, throwing: stall) {
      try await dump.stream(output: { bytes in
        watch.pulse.beat()
        watch.seen.withLock { $0.done += UInt64(bytes.count) }
      })
    }
    if ending.code == 0 { return watch.seen.withLock { $0.done } }
    guard ending.message.contains("not found in snapshot") else { throw failure("restore from", ending) }
    return nil
  }

  // MARK: Writing

  /// Runs a command that changes the repository. After a lock it removes those that restic finds stale, and tries again.
  func change(_ arguments: [String]) async throws { try await change(program(arguments), input: nil) }

  func change(_ command: Program, input: [UInt8]?) async throws {
    let skipped = Mutex(String?.none)
    let trace = StackTrace()
    @Sendable func errorLine(_ line: String) throws {
      trace.take(line)
      try checkRoom(line)
      // These errors leave the exit code at 0.
      if line.hasPrefix("unable to modify")
        || line.hasPrefix("unable to remove") && line.hasSuffix("repository")
      {
        skipped.withLock { $0 = $0 ?? line }
      }
    }
    let ending = try await unlocking { try await run(command, input: input, errorLine: errorLine) }
    let cause = skipped.withLock { $0 } ?? (ending.code == 0 ? nil : trace.cause)
    guard ending.code == 0, cause == nil else { throw failure("write to", ending, cause: cause) }
  }

  func unlocking(_ attempt: () async throws -> Program.Ending) async throws -> Program.Ending {
    let ending = try await attempt()
    guard ending.code != 0, ending.message.contains("already locked") else { return ending }
    _ = try await run(program(["unlock"]))
    return try await attempt()
  }

  /// restic 0.14 would retry for minutes.
  @Sendable private func checkRoom(_ line: String) throws {
    guard line.contains("no space left on device") || line.contains("disk quota exceeded") else { return }
    let place =
      line.contains("restic-temp-pack") ? "this node's /tmp" : line.contains(root) ? root : settings.location
    throw VolumeError("\(place) is full; make room there. Earlier backups are intact")
  }

  /// A line of `restic backup --json`.
  struct Message: Decodable, Sendable {
    var type: String
    var fraction: Double?
    var bytesDone: UInt64?
    var filesDone: UInt64?
    var snapshot: String?
    var bytes: UInt64?
    var addedBytes: UInt64?
    var item: String?

    private enum CodingKeys: String, CodingKey {
      case type = "message_type"
      case fraction = "percent_done"
      case bytesDone = "bytes_done"
      case filesDone = "files_done"
      case snapshot = "snapshot_id"
      case bytes = "total_bytes_processed"
      case addedBytes = "data_added"
      case item
    }
  }

  private final class Watch: Sendable {
    let seen = Mutex((done: UInt64(0), summary: Message?.none, unreadable: String?.none))
    let vanished = Mutex(Set<String>())
    let pulse = Pulse()
  }

  /// Saves a snapshot of files in a directory, and returns its summary and the first entries that vanished.
  func backUp(
    _ directory: String, arguments: [String], isBackground: Bool,
    progress: @escaping @Sendable (String) -> Void
  ) async throws -> (summary: Message, vanished: Set<String>) {
    let watch = Watch()
    let trace = StackTrace()
    let began = Date()
    let lines = Lines { line in
      guard let message = try? JSONDecoder().decode(Message.self, from: Data(line.utf8)) else { return }
      if let fraction = message.fraction {
        progress("copying files: \(Int(min(1, max(0, fraction)) * 100))%")
      }
      let done = (message.bytesDone ?? 0) &+ (message.filesDone ?? 0)
      watch.seen.withLock { seen in
        if done != seen.done { watch.pulse.beat() }
        seen.done = done
        if message.type == "summary" { seen.summary = message }
      }
    }
    @Sendable func errorLine(_ line: String) throws {
      try checkRoom(line)
      trace.take(line)
      guard let item = (try? JSONDecoder().decode(Message.self, from: Data(line.utf8)))?.item else { return }
      // An entry that a service deletes or replaces meanwhile is no loss.
      let isGone = line.contains("no such file") || line.contains(#""Err":2}"#)
      let path = item.hasPrefix("/") ? item : "\(directory)/\(item)"
      guard !isGone, !ReadError.concernsVanishedEntry(path, since: began) else {
        return watch.vanished.withLock {
          if $0.count < 10_000 { $0.insert(String(path.dropFirst(directory.count))) }
        }
      }
      watch.seen.withLock { $0.unreadable = $0.unreadable ?? item }
    }
    var command = program(["backup", "--json", "--host", "tercet"] + arguments)
    command.isBackground = isBackground
    let backup = command.reading(directory)
    let ending = try await withDeadline(stallLimit, after: watch.pulse, throwing: stall) {
      try await unlocking { try await backup.stream(errorLine: errorLine, output: { try lines.take($0) }) }
    }
    let seen = watch.seen.withLock { $0 }
    if let item = seen.unreadable {
      // restic 0.14 reports an entry in the same way if it cannot read that of the parent snapshot.
      var error = VolumeError("restic cannot read \(item.prefix(200)); check the disk")
      error.suggestsDamage = true
      throw error
    }
    // 3: some files could not be read.
    guard [0, 3].contains(ending.code), let summary = seen.summary, summary.snapshot != nil else {
      throw failure("write to", ending, cause: trace.cause)
    }
    return (summary, watch.vanished.withLock { $0 })
  }

  /// restic follows an unexpected error with a stack trace, which fills the last lines.
  private final class StackTrace: Sendable {
    private let lines = Mutex((sentence: String?.none, cause: String?.none))

    /// The sentence before the first trace.
    var cause: String? { lines.withLock { $0.cause } }

    func take(_ line: String) {
      lines.withLock {
        if line.hasPrefix("\t"), line.contains(".go:") {
          $0.cause = $0.cause ?? $0.sentence
        } else if line.contains(" ") {
          $0.sentence = line
        }
      }
    }
  }

  /// A newer restic's last error line.
  private struct Fatal: Decodable { let message: String }

  /// - Parameter cause: an error line that says more than the last ones.
  func failure(_ verb: String, _ ending: Program.Ending, cause: String? = nil) -> VolumeError {
    let lines = (cause.map { [$0] } ?? ending.errorLines).map {
      (try? JSONDecoder().decode(Fatal.self, from: Data($0.utf8)))?.message ?? $0
    }
    var text =
      lines.isEmpty ? ending.message : lines.joined(separator: "; ").replacingOccurrences(of: "\n", with: " ")
    for secret in [settings.passphrase, settings.secretKey, settings.accessKey] where secret.utf8.count >= 6 {
      text = text.replacingOccurrences(of: secret, with: "***")
    }
    if text.contains("wrong password") {
      var error = VolumeError(
        "the passphrase does not open the backups in \(settings.location); use the one that they were made with"
      )
      error.isUndecipherable = true
      return error
    }
    if let lock = lines.first(where: { $0.contains("already locked") })?.components(separatedBy: "already ")
      .last
    {
      return VolumeError(
        "the repository in \(settings.location) is locked \(quoting: lock.trimmingPrefix("locked ").prefix { $0 != "\n" }). If that process is gone, its lock "
          + "is removed after 30 minutes, or now by `restic unlock --remove-all`")
    }
    var error = VolumeError("restic cannot \(verb) \(settings.location): \(quoting: text)")
    error.suggestsDamage = Self.meansDamage(text)
    return error
  }
}
