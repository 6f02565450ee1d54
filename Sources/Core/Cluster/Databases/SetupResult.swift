public import WireFormat

/// The result of a primary's last attempt to provide a specification's extensions, roles, locale and file stores.
public struct SetupResult: Hashable, Sendable {
  /// Tells a report from before a deploy from one after it.
  private var fingerprint: UInt64
  public var failure: FailureText?

  /// Nil for the success of a specification without those keys.
  public init?(of specification: DatabaseSpecification, failure: FailureText? = nil) {
    guard specification.hasSetup || failure != nil else { return nil }
    var words = [specification.locale ?? ""]
    for entry in specification.extensions ?? [] { words += [entry.name, entry.schema ?? ""] }
    for role in specification.roles ?? [] { words += [role.name, role.access.rawValue, role.password] }
    for store in specification.fileStores ?? [] { words += [store.login, "\(store.isDeleted)"] }
    self.init(fingerprint: fnv1a(words.joined(separator: "\0").utf8), failure: failure)
  }

  private init(fingerprint: UInt64, failure: FailureText?) {
    self.fingerprint = fingerprint
    self.failure = failure
  }
}

extension SetupResult: WireRecord {
  public static let blank = Self(fingerprint: 0, failure: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &fingerprint)
    coder.field(2, &failure)
    coder.skipUnknownFields()
  }
}

extension DatabaseObservation {
  public func isSetUp(for specification: DatabaseSpecification) -> Bool {
    setup == SetupResult(of: specification)
  }

  /// Nil unless the last attempt was for this specification, and has failed.
  public func setupFailure(for specification: DatabaseSpecification) -> FailureText? {
    setup == SetupResult(of: specification, failure: setup?.failure) ? setup?.failure : nil
  }
}
