extension DatabaseSpecification {
  /// A fingerprint that changes with the settings that may need a restart. Backups need `archive_mode`.
  public var parameterFingerprint: UInt64 {
    let words = parameters.flatMap { [$0.name, $0.value] } + ["\(backup != nil)"]
    return fnv1a(words.joined(separator: "\0").utf8)
  }
}
