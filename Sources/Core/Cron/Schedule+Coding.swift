public import WireFormat

// Both encodings hold the texts and are parsed again, so a decoded schedule is always valid.

extension Schedule: WireRecord {
  public static let blank = try! Self("@daily")

  public mutating func describe(to coder: inout WireCoder) {
    var expression = expression
    var zone = zone
    coder.field(1, &expression)
    coder.field(2, &zone, unless: .utc)
    guard coder.isReading else { return }
    do { self = try Self(expression, defaultZone: zone) } catch { coder.refuse(.malformed(error.message)) }
  }
}

extension TimeZoneRules: WireRecord {
  public static let blank = utc

  public mutating func describe(to coder: inout WireCoder) {
    let name = coder.value(1, name)
    let rule = coder.value(2, ruleText)
    let shifts = coder.alternating(3, 4, exceptions.map { ($0.until, $0.offset) })
    guard coder.isReading else { return }
    let zone = Self(name: name, rule: rule, exceptions: shifts.map(Exception.init))
    coder.require(zone != nil, "the rules of a time zone are invalid")
    self = zone ?? .utc
  }
}

extension Schedule: Codable {
  private enum CodingKeys: String, CodingKey { case expression, zone }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: CodingKeys.self)
    try container.encode(expression, forKey: .expression)
    if zone != .utc { try container.encode(zone, forKey: .zone) }
  }

  public init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: CodingKeys.self)
    let expression = try container.decode(String.self, forKey: .expression)
    let zone = try container.decodeIfPresent(TimeZoneRules.self, forKey: .zone) ?? .utc
    do { try self.init(expression, defaultZone: zone) } catch {
      throw DecodingError.dataCorruptedError(
        forKey: .expression, in: container, debugDescription: error.description)
    }
  }
}

extension TimeZoneRules: Codable {
  private enum CodingKeys: String, CodingKey { case name, rule, exceptions }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: CodingKeys.self)
    try container.encode(name, forKey: .name)
    try container.encode(ruleText, forKey: .rule)
    if !exceptions.isEmpty { try container.encode(exceptions, forKey: .exceptions) }
  }

  public init(from decoder: any Decoder) throws {
    let container = try decoder.container(keyedBy: CodingKeys.self)
    guard
      let zone = try Self(
        name: container.decode(String.self, forKey: .name),
        rule: container.decode(String.self, forKey: .rule),
        exceptions: container.decodeIfPresent([Exception].self, forKey: .exceptions) ?? [])
    else {
      throw DecodingError.dataCorruptedError(
        forKey: .rule, in: container, debugDescription: "the rules of the time zone are invalid")
    }
    self = zone
  }
}
