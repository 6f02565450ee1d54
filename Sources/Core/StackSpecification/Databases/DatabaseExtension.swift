/// An entry of a database's `extensions`.
public struct DatabaseExtension: Hashable, Codable, Sendable {
  public var name: String
  /// Nil for `public`, or the schema that the extension prescribes.
  public var schema: String?

  public init(name: String, schema: String? = nil) {
    self.name = name
    self.schema = schema
  }

  /// Why it is invalid; nil if it is valid.
  public var diagnostic: String? {
    guard isValidName(name) else { return "`\(name)` is not a valid name for an extension" }
    // Extensions paste the schema's name into their scripts.
    guard let schema, !isValidName(schema) || schema.hasPrefix("pg_") else { return nil }
    return "`\(schema)` cannot be an extension's schema"
  }
}
