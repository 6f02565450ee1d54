public import WireFormat

/// The account and the self-signed pair that the leader's daemon has made for a new certificate.
public struct FirstKeys: Hashable, Sendable {
  /// One entry holds this many, which takes less than 500 KB.
  static let maximumPerEntry = 200

  /// The certificate's name, as `stack/name`.
  public var certificate: String
  public var keys: CertificateKeys

  public init(certificate: String, keys: CertificateKeys) {
    self.certificate = certificate
    self.keys = keys
  }
}

extension FirstKeys: WireRecord {
  public static let blank = Self(certificate: "", keys: .blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &certificate)
    coder.field(2, &keys)
  }
}

extension State {
  /// The intents that store the keys. The work for an entry grows with the number of services, and a stack may bring
  /// a thousand hosts, so the routes' certificates share entries. Any other certificate may have many long domains.
  public func intents(storing all: [FirstKeys]) -> [Intent] {
    func mayShareEntry(_ first: FirstKeys) -> Bool {
      featureLevel >= .preparesCertificatesTogether && certificates[first.certificate]?.isForRoute ?? false
    }
    let shared = all.filter(mayShareEntry)
    let groups =
      all.filter { !mayShareEntry($0) }.map { [$0] }
      + stride(from: 0, to: shared.count, by: FirstKeys.maximumPerEntry).map {
        Array(shared[$0...].prefix(FirstKeys.maximumPerEntry))
      }
    return groups.map {
      $0.count == 1 ? .certificate($0[0].certificate, .prepare($0[0].keys)) : .prepareCertificates($0)
    }
  }
}

extension Certificates {
  /// A certificate that was removed meanwhile does not keep the others from getting their keys.
  mutating func prepare(_ all: [FirstKeys], time: Int64) -> Outcome {
    let outcomes = all.map { change(certificate: $0.certificate, .prepare($0.keys), time: time) }
    return outcomes.contains(.accepted) ? .accepted : outcomes.first(where: \.isRefused) ?? .unchanged
  }
}
