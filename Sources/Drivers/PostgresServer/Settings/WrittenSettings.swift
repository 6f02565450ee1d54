internal import Cluster
internal import Synchronization

/// The configuration that the steps last wrote for a server, against which the observer checks what is in force.
struct WrittenSettings: Hashable, Sendable {
  /// `ALTER SYSTEM` writes this file, which wins over the others.
  static let overridesFile = "postgresql.auto.conf"
  /// The files that the manager owns, in the order of writing: `postgresql.conf` includes the first.
  static let fileNames = ["tercet.conf", "postgresql.conf"] + AccessRules.fileNames

  /// The sealed text of each of `fileNames`.
  let files: [String: String]
  /// The values in `tercet.conf`.
  let values: [Setting]
  let archives: Bool
  /// A standby's `ServerSettings.primaryLimits` and `raisedLimits`.
  let primaryLimits: [String: Int]
  let raisedLimits: [String: Int]

  init(_ settings: ServerSettings, _ rules: AccessRules, archives: Bool) throws {
    let text = try settings.text()
    files = [
      "tercet.conf": text,
      "postgresql.conf": "# All settings are in the file that tercetd writes.\ninclude 'tercet.conf'\n",
    ].mapValues(Seal.sealed).merging(try rules.files()) { $1 }
    values = text.split(separator: "\n").compactMap(Self.setting(in:))
    self.archives = archives
    primaryLimits = settings.primaryLimits
    raisedLimits = settings.raisedLimits
  }

  /// Whether a guarantee depends on this setting not being made server-wide by anyone but the manager.
  func forbids(_ setting: Setting) -> Bool {
    let name = setting.name
    if DatabaseParameters.isManaged(name) || name == "synchronous_commit" { return true }
    if name == "lc_messages" { return !DatabaseParameters.isEnglish(locale: setting.value) }
    if let least = primaryLimits[name] { return Int(setting.value).map { $0 < least } ?? true }
    return archives && (BackupSettings.managedParameters.contains(name) || name == "archive_timeout")
  }

  /// The name of the setting in a line of `overridesFile`, if it is forbidden.
  func forbiddenName(in line: Substring) -> String? {
    Self.setting(in: line).flatMap { forbids($0) ? $0.name : nil }
  }

  /// The files in a data directory that someone else has changed.
  func editedFiles(in data: String) -> [String] {
    files.filter { DurableFile.text(data + "/" + $0.key) != $0.value }.keys.sorted()
  }

  /// `DatabaseObservation.overrides` from the text of `overridesFile`, sorted. The last line of a name counts.
  static func overrides(in text: String, except isLeftOut: (Setting) -> Bool = { _ in false }) -> [Setting] {
    var checksums: [String: String] = [:]
    for line in text.split(separator: "\n") {
      guard let setting = setting(in: line), !isLeftOut(setting) else { continue }
      let rest = line.drop(while: \.isWhitespace).dropFirst(setting.name.count)
      checksums[printable(setting.name)] = checksum(of: rest.filter { !" \t='".contains($0) }.utf8)
    }
    return checksums.map { Setting($0.key, $0.value) }.sorted { $0.name < $1.name }
  }

  /// Reads `name = 'value'`, in which `=` and the quotes are optional. The value ends at its first quote or space.
  private static func setting(in line: Substring) -> Setting? {
    let text = line.drop(while: \.isWhitespace)
    let name = text.prefix { $0.isLetter || $0.isNumber || $0 == "_" || $0 == "." }
    guard !name.isEmpty else { return nil }
    let rest = text[name.endIndex...].drop { $0.isWhitespace || $0 == "=" }
    let value =
      rest.first == "'"
      ? rest.dropFirst().prefix { $0 != "'" } : rest.prefix { !$0.isWhitespace && $0 != "#" }
    return Setting(name.lowercased(), String(value))
  }
}

/// The record that is shared by a database's steps and its observer.
final class SettingsRecord: Sendable {
  private static let correctionShownFor = Duration.seconds(600)

  private struct Content {
    var written: WrittenSettings?
    var generation = 0
    var password: RolePassword?
    var setup: AppliedSetup?
    var parameterFingerprint: UInt64?
    var stoppedServer: ServerProcess.Identity?
    var corrections: [(message: String, at: ContinuousClock.Instant)] = []
  }

  private let content = Mutex(Content())

  /// `written` is nil before the first step of this process and while the files are being written. The generation
  /// rises with each change.
  var current: (written: WrittenSettings?, generation: Int) {
    content.withLock { ($0.written, $0.generation) }
  }

  func set(_ written: WrittenSettings?) {
    content.withLock {
      $0.written = written
      $0.generation = $0.generation + 1
    }
  }

  /// The password last set on this node's server; valid while it is the primary.
  var password: RolePassword? {
    get { content.withLock { $0.password } }
    set { content.withLock { $0.password = newValue } }
  }

  /// The setup is valid while the server is the primary.
  var setup: AppliedSetup? {
    get { content.withLock { $0.setup } }
    set { content.withLock { $0.setup = newValue } }
  }

  /// The fingerprint of the last `configure` step that has ended, also if it has failed.
  var parameterFingerprint: UInt64? {
    get { content.withLock { $0.parameterFingerprint } }
    set { content.withLock { $0.parameterFingerprint = newValue } }
  }

  /// The server that a step has last begun to stop. Its end is no crash.
  var stoppedServer: ServerProcess.Identity? {
    get { content.withLock { $0.stoppedServer } }
    set { content.withLock { $0.stoppedServer = newValue } }
  }

  /// A step may have applied another meanwhile.
  func noteDrift(of setup: AppliedSetup) {
    content.withLock { if $0.setup == setup { $0.setup?.isOutdated = true } }
  }

  /// Keeps the ten newest.
  func add(correction message: String) {
    content.withLock { content in
      content.corrections.removeAll { $0.message == message }
      content.corrections.append((message, .now))
      if content.corrections.count > 10 { content.corrections.removeFirst() }
    }
  }

  var corrections: [ServerFinding] {
    content.withLock { $0.corrections }.filter { .now - $0.at < Self.correctionShownFor }
      .map { ServerFinding(.override, FailureText($0.message)) }
  }
}
