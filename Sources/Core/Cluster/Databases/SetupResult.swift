public import WireFormat

/// The result of a primary's last attempt to provide a specification's extensions, roles, locale and file stores.
public struct SetupResult: Hashable, Sendable {
  /// A fingerprint that tells a report from before a deploy from one after it.
  private var fingerprint: UInt64
  public var failure: FailureText?
  /// The failure concerns only the site's own database and roles.
  fileprivate var sparesFileStores = false

  /// Returns nil for the success of a specification without those keys.
  public init?(
    of specification: DatabaseSpecification, failure: FailureText? = nil, sparingFileStores: Bool = false
  ) {
    guard specification.hasSetup || failure != nil else { return nil }
    var words = [specification.locale ?? ""]
    for entry in specification.extensions ?? [] { words += [entry.name, entry.schema ?? ""] }
    for role in specification.roles ?? [] { words += [role.name, role.access.rawValue, role.password] }
    for store in specification.fileStores ?? [] { words += [store.login, "\(store.isDeleted)"] }
    self.init(fingerprint: fnv1a(words.joined(separator: "\0").utf8), failure: failure)
    sparesFileStores = sparingFileStores && failure != nil && specification.fileStores != nil
  }

  private init(fingerprint: UInt64, failure: FailureText?) {
    self.fingerprint = fingerprint
    self.failure = failure
  }

  fileprivate func isResult(of specification: DatabaseSpecification) -> Bool {
    fingerprint == SetupResult(of: specification, failure: failure)?.fingerprint
  }
}

extension SetupResult: WireRecord {
  public static let blank = Self(fingerprint: 0, failure: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &fingerprint)
    coder.field(2, &failure)
    coder.field(3, &sparesFileStores)
    coder.skipUnknownFields()
  }
}

extension DatabaseObservation {
  public func isSetUp(for specification: DatabaseSpecification) -> Bool {
    setup == SetupResult(of: specification)
  }

  /// The setup's failure, or nil unless the last attempt was for this specification, and has failed.
  public func setupFailure(for specification: DatabaseSpecification) -> FailureText? {
    guard let setup, setup.isResult(of: specification) else { return nil }
    return setup.failure
  }

  /// Whether the primary has created and dropped the specification's stores, even if an extension has failed.
  public func hasFileStores(of specification: DatabaseSpecification) -> Bool {
    guard let setup, setup.isResult(of: specification) else { return false }
    return setup.failure == nil || setup.sparesFileStores
  }
}
