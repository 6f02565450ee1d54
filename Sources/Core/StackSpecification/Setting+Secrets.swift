extension Setting {
  /// Whether a name suggests a secret, to decide which values are masked in output and logs. It errs towards
  /// masking.
  ///
  /// Short terms count only at the end of a word: `APIKEY` and `basicauth` are secrets, `keycloak` and `author` are not.
  public static func soundsSecret(_ name: String) -> Bool {
    let name = withoutTraefikObjectName(name)
    let upper = name.uppercased()
    // The working directory, not a password.
    guard upper != "PWD", upper != "OLDPWD" else { return false }
    // The search is by bytes, because `String.contains` would dominate the cost of a stack with many variables.
    let bytes = Array(upper.utf8)
    if bytes.indices.contains(where: { start in secretTerms.contains { bytes[start...].starts(with: $0) } }) {
      return true
    }
    return words(of: name).contains { word in secretEndings.contains { word.hasSuffix($0) } }
  }

  private static let secretTerms: [[UInt8]] = [
    "PASSW", "PASSPHRASE", "PASSCODE", "PASSHASH", "PWD", "_PW", "SECRET", "TOKEN", "CREDENTIAL", "PRIVATE",
    "DSN", "APIKEY", "ACCESSKEY", "KEYBASE", "KEYDATA", "KEYPAIR", "KEYRING", "KEYSTORE", "KEYTAB",
    "AUTHORIZATION", "AUTHENTICAT", "AUTHCODE", "AUTHSTRING", "AUTHHEADER", "AUTHPW", "KEYSALT", "KEYSET",
    "KEYHEX", "MASTERKEY",
  ].map { (term: String) in Array(term.utf8) }

  private static let secretEndings = ["PASS", "KEY", "KEYS", "AUTH"]

  /// In upper case. Words end at anything but a letter, and where camel case starts a new one.
  private static func words(of name: String) -> [String] {
    var words = [""]
    var previous: Character?
    for character in name {
      if !character.isLetter || (character.isUppercase && previous?.isLowercase == true) { words.append("") }
      if character.isLetter { words[words.count - 1] += character.uppercased() }
      previous = character
    }
    return words
  }

  /// The fourth part of `traefik.http.routers.auth.rule` is a name that the user chose; it says nothing about the value.
  private static func withoutTraefikObjectName(_ name: String) -> String {
    var parts = name.split(separator: ".")
    guard parts.count > 4, parts[0] == "traefik", ["routers", "services", "middlewares"].contains(parts[2])
    else { return name }
    parts.remove(at: 3)
    return parts.joined(separator: ".")
  }
}
