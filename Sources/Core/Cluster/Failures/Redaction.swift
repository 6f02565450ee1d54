/// Removes an environment's secrets from a text. Secrets are guessed: values of three or more characters
/// whose name suggests a secret, and all other values of eight or more, except those of standard variables.
package struct Redaction {
  private static let plainNames: Set<String> = [
    "PATH", "HOME", "HOSTNAME", "PWD", "LANG", "LANGUAGE", "TERM", "TZ", "SHELL", "USER",
  ]

  /// Longest first, so that a secret that contains another is masked whole.
  private let secrets: [String]

  package init(_ environment: [Setting]) {
    var secrets: Set<String> = []
    for setting in environment where !Self.plainNames.contains(setting.name) {
      if setting.value.count >= (Setting.soundsSecret(setting.name) ? 3 : 8) { secrets.insert(setting.value) }
      secrets.formUnion(Self.passwords(in: setting.value))
    }
    self.secrets = secrets.sorted { ($1.count, $0) < ($0.count, $1) }
  }

  package func apply(to text: String) -> String {
    secrets.reduce(text) { text, secret in text.replacing(secret, with: "***") }
  }

  /// Passwords inside a value: `password=…` of a connection string, and `scheme://user:…@host`.
  package static func passwords(in value: String) -> [String] {
    var found: [String] = []
    if let start = value.firstRange(of: "password=")?.upperBound {
      let rest = value[start...]
      let quoted = rest.first == "'" || rest.first == "\""
      let word = quoted ? rest.dropFirst().prefix { $0 != rest.first } : rest.prefix { !" ;&".contains($0) }
      found.append(String(word))
    }
    if let scheme = value.firstRange(of: "://"), let at = value[scheme.upperBound...].lastIndex(of: "@"),
      let colon = value[scheme.upperBound..<at].firstIndex(of: ":")
    {
      found.append(String(value[value.index(after: colon)..<at]))
    }
    return found.filter { $0.count >= 3 }
  }
}
