public import Cluster

/// `GET /v1/secrets`: the secrets and configs, without their content. Property names are the JSON keys.
public struct SecretList: Hashable, Codable, Sendable {
  /// This key is always true. Scripts and the command of 0.6.0 read the key.
  public var available = true
  public var secrets: [Entry]

  package init(secrets: [Entry]) {
    self.secrets = secrets
  }

  public struct Entry: Hashable, Codable, Sendable {
    public var kind: SecretID.Kind
    public var name: String
    /// `tercet` compares it with a stack file's, and leaves it out of its output: it is a hash of the content.
    public var version: String?
    public var bytes: Int
    /// The entry's stack; missing if an operator created it.
    public var stack: String?
    public var updatedMilliseconds: Int64
    /// The services that use the entry, as `stack/service`.
    public var services: [String]
    public var databases: [String]
    /// The volumes, as `stack/volume`, for the keys of their backups; missing if there are none.
    public var volumes: [String]?

    public var id: SecretID { SecretID(kind, name) }

    /// - Parameter isOfCertificate: whether one of the cluster's certificates provides the secret.
    package init(_ secret: StoredSecret, users: SecretUsers.Users, isOfCertificate: Bool) {
      kind = secret.id.kind
      name = secret.id.name
      version = secret.current
      stack = secret.stack
      bytes = secret.content(of: secret.current)?.bytes.count ?? 0
      updatedMilliseconds = secret.updatedMilliseconds
      services = users.services.map(\.description)
      databases = users.databases
      if !users.volumes.isEmpty { volumes = users.volumes }
      // Mounts of a certificate name no version, so a stack file has none to compare.
      if isOfCertificate { version = nil }
    }
  }

  public subscript(id: SecretID) -> Entry? { secrets.first { $0.id == id } }
}
