/// `/v1/databases/NAME/extension-updates` at the primary's node: `GET` lists them, and `POST` carries them out.
public struct ExtensionUpdates: Hashable, Codable, Sendable {
  public struct Update: Hashable, Codable, Sendable {
    public var name: String
    public var from: String
    public var to: String
    /// Why the extension keeps its version.
    public var failure: String?

    package init(name: String, from: String, to: String, failure: String?) {
      self.name = name
      self.from = from
      self.to = to
      self.failure = failure
    }
  }

  /// In the order of their creation, so each follows those that it requires.
  public var extensions: [Update]

  package init(extensions: [Update]) { self.extensions = extensions }
}
