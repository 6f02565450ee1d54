package import Cluster

/// The first error in pgBackRest's log, and its cause.
package struct PgBackRestFailure: QuotingError {
  package enum Cause: Sendable {
    case wrongPassphrase
    case diskFull
    /// The archive has a WAL file of this name with other content.
    case conflictingSegment
    /// A file of the repository is missing or altered.
    case unreadableFile
    case signal
    case other

    package var isDamage: Bool { self == .wrongPassphrase || self == .unreadableFile }
  }

  private static let signs: KeyValuePairs<String, Cause> = [
    "No space left on device": .diskFull, "with a different checksum": .conflictingSegment,
    "on signal": .signal, "checksum": .unreadableFile, "zst error": .unreadableFile,
    "missing file": .unreadableFile,
    "unexpected eof": .unreadableFile, "manifest": .unreadableFile, "failed with 404": .unreadableFile,
  ]

  package let cause: Cause
  /// One line, with a remedy for the common errors.
  package let text: FailureText

  /// - Parameter secrets: the keys, which a server may have echoed.
  package init(log: String, hiding secrets: [String] = []) {
    // The rest of such a log quotes the undeciphered file.
    guard !Self.showsWrongPassphrase(log) else {
      cause = .wrongPassphrase
      self.text = "its files cannot be deciphered; check the passphrase"
      return
    }
    let text = Self.firstError(
      in: secrets.filter { $0.count >= 8 }.reduce(log) { $0.replacing($1, with: "(hidden)") })
    let remedies = [
      ("No space left on device", "the disk is full; make room, or shorten the retention"),
      ("unexpected control version", "this pgBackRest is too old for this Postgres; install a newer one"),
      ("Permission denied", "Postgres' user needs to read and write there"),
      ("failed with 403", "check the access key and the secret key"), ("failed with 404", "check the bucket"),
    ]
    cause = Self.signs.first { text.contains($0.key) }?.value ?? .other
    self.text = "\(quoting: text)" + (remedies.first { text.contains($0.0) }.map { " (\($0.1))" } ?? "")
  }

  /// A wrongly deciphered file fails in the cipher or anywhere in the parser.
  static func showsWrongPassphrase(_ log: String) -> Bool {
    log.contains("key/value found outside of section") || log.contains("CryptoError")
      || log.contains("unable to load info file") && log.contains("FormatError")
  }

  private static func firstError(in log: String) -> String {
    let all = log.split(whereSeparator: \.isNewline).map { $0.drop { $0 == " " } }
    let lines = all.dropFirst(all.firstIndex { $0.contains("ERROR: [") } ?? 0)
    var text = lines.prefix(lines.first?.hasSuffix(":") == true ? 2 : 1).joined(separator: " ")
    text.replace(
      #/^.*ERROR: \[\d+\]: |raised from local-\d+ protocol: |repo1: |\[\w+Error\] | \*\*\* .*/#, with: "")
    text = String(String.UnicodeScalarView(text.unicodeScalars.filter { 32..<127 ~= $0.value }.prefix(400)))
    // A short write means a full disk. pgBackRest 2.45 reports it with the error number of an earlier call.
    if text.contains("unable to write '") {
      text.replace(#/': \[(?:0|2|11|17|22|25)\] .*/#, with: "': No space left on device")
    }
    return text
  }
}
