/// The rules by which a database sorts text.
public enum DatabaseLocale: Hashable, Sendable, CustomStringConvertible {
  case codePoints
  /// A locale of the C library without its encoding, such as `de_DE` or `sr_RS@latin`.
  case system(String)
  /// A language tag such as `de-DE`.
  case icu(String)

  /// Reads the value of `locale`; nil if it is invalid.
  public init?(_ text: String) {
    let lower = text.lowercased()
    let language = text.prefix { $0.isLowercase }
    if ["c.utf-8", "c.utf8"].contains(lower) {
      self = .codePoints
    } else if !isValidName(text.filter { $0 != "@" }) || !(2...3).contains(language.count) {
      return nil
    } else if [".utf-8", ".utf8"].contains(lower.drop { $0 != "." }.prefix { $0 != "@" }) {
      self.init(provider: "c", name: text)
    } else if text.contains(where: "._@".contains) {
      return nil
    } else {
      self = .icu(text)
    }
  }

  /// From a server's catalog or a dump.
  ///
  /// - Parameter provider: `datlocprovider`, or the word for it.
  public init(provider: String, name: String) {
    let base = String(name.prefix { $0 != "." && $0 != "@" })
    if provider.first == "i" {
      self = .icu(String(name.map { $0 == "_" ? "-" : $0 }))
    } else if provider.first == "b" || ["C", "POSIX"].contains(base) {
      self = .codePoints
    } else {
      self = .system(base + name.drop { $0 != "@" })
    }
  }

  /// Gives the arguments of `init(provider:name:)` for the session's database. Postgres 17 has renamed a column.
  public static let query = """
    SELECT coalesce(entry->>'datlocprovider', 'c'),
      coalesce(entry->>'datlocale', entry->>'daticulocale', entry->>'datcollate')
    FROM pg_database, to_jsonb(pg_database) AS entry WHERE datname = current_database()
    """

  /// As a stack file has it.
  public var description: String {
    switch self {
    case .codePoints: "C.UTF-8"
    case .system(let name): "\(name.prefix { $0 != "@" }).UTF-8\(name.drop { $0 != "@" })"
    case .icu(let tag): tag
    }
  }
}
