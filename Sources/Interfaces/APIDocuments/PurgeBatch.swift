public import Cluster

/// `POST /v1/purge` at the zone endpoint: purges that are applied together. Property names are the JSON keys;
/// all are optional.
///
///     {"requestID": "0123456789abcdef0123456789abcdef",
///      "urls": ["https://www.example.org/news", "/news?page=2"],
///      "bans": ["obj.http.x-url ~ ^/news/"], "keys": ["1f2e…"], "softKeys": ["front-page"]}
public struct PurgeBatch: Hashable, Codable, Sendable {
  /// The request's ID: 32 hexadecimal digits, drawn at random for each batch: it counts once, however often
  /// it is sent. Without it a batch that is sent twice is purged twice, which harms nothing.
  public var requestID: RequestID?
  /// Addresses as `BrowserAddress` reads them. A path is treated like a `PURGE` of it at the zone endpoint.
  public var urls: [String] = []
  /// Whether each of `urls` is one URL, even if it looks like a pattern.
  public var literal = false
  /// The bans: see `BanExpression`.
  public var bans: [String] = []
  /// Tags, as `xkey` or `X-Ids-Involved` carry them.
  public var keys: [String] = []
  /// Tags whose pages are still served for their grace, while they are fetched anew.
  public var softKeys: [String] = []

  public init() {}

  private enum CodingKeys: String, CodingKey, CaseIterable {
    case requestID, urls, literal, bans, keys, softKeys
  }

  public init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: CodingKeys.self)
    try decoder.refuseKeys(besides: CodingKeys.allCases.map(\.rawValue))
    if let text = try container.decodeIfPresent(String.self, forKey: .requestID) {
      guard let request = RequestID(hexadecimal: text) else {
        throw DecodingError.dataCorruptedError(
          forKey: .requestID, in: container, debugDescription: "it must be 32 hexadecimal digits")
      }
      requestID = request
    }
    func texts(_ key: CodingKeys) throws -> [String] {
      try container.decodeIfPresent([String].self, forKey: key) ?? []
    }
    urls = try texts(.urls)
    literal = try container.decodeIfPresent(Bool.self, forKey: .literal) ?? false
    bans = try texts(.bans)
    keys = try texts(.keys)
    softKeys = try texts(.softKeys)
  }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: CodingKeys.self)
    try container.encodeIfPresent(requestID?.hexadecimal, forKey: .requestID)
    if literal { try container.encode(literal, forKey: .literal) }
    for (key, texts) in [(CodingKeys.urls, urls), (.bans, bans), (.keys, keys), (.softKeys, softKeys)]
    where !texts.isEmpty {
      try container.encode(texts, forKey: key)
    }
  }
}

/// The answer to a batch. Status 200 means that it is committed.
public struct PurgeReply: Hashable, Codable, Sendable {
  /// The number of purges that the batch expanded to.
  public var purges: Int
  /// The entry that carried the batch; missing for a batch without a request's identity, which may share one.
  public var index: UInt64?
  /// Whether the batch had been applied before, at `index`.
  public var repeated: Bool?

  package init(purges: Int, index: UInt64? = nil, repeated: Bool? = nil) {
    self.purges = purges
    self.index = index
    self.repeated = repeated
  }
}

extension Decoder {
  /// A misspelled key is not passed over.
  func refuseKeys(besides known: [String]) throws {
    let names = try container(keyedBy: AnyKey.self).allKeys.map(\.stringValue)
    guard let unknown = names.sorted().first(where: { !known.contains($0) }) else { return }
    throw DecodingError.dataCorrupted(
      .init(
        codingPath: codingPath,
        debugDescription: "there is no key '\(unknown)'; there are \(known.joined(separator: ", "))"))
  }
}

/// Sees keys that a type does not know, so that a misspelled one is not passed over.
struct AnyKey: CodingKey {
  var stringValue: String
  var intValue: Int? { nil }
  init?(stringValue: String) { self.stringValue = stringValue }
  init?(intValue: Int) { nil }
}
