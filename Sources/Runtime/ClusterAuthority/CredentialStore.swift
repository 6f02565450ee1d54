import Synchronization

/// A node's current credentials. New connections use a renewed certificate; open ones stay as they are.
public final class CredentialStore: Sendable {
  private let credentials: Mutex<Credentials>

  public init(_ credentials: Credentials) { self.credentials = Mutex(credentials) }

  public var current: Credentials { credentials.withLock { $0 } }

  public func replace(with renewed: Credentials) { credentials.withLock { $0 = renewed } }
}
