import Cluster

/// A ban. Its expression is rendered only when it is sent: thousands may wait a minute to be repeated, and
/// this form takes a third of the memory.
struct Ban: Hashable, Sendable {
  private enum Meaning: Hashable, Sendable {
    case expression(BanExpression)
    /// Under one host, or under every host.
    case addresses([String], host: String?)
    case tagged([String], in: TagHeader)
  }

  /// The headers that carry tags.
  private enum TagHeader: String, CaseIterable {
    case xkey
    case involved = "x-ids-involved"

    func pattern(_ keys: [String]) -> String {
      let any = "(?:\(alternatives(keys)))"
      return self == .xkey ? "(?:^|[\\s,])\(any)(?:[\\s,]|$)" : "#\(any)#"
    }
  }

  private let meaning: Meaning

  private init(_ meaning: Meaning) { self.meaning = meaning }

  init(expression: BanExpression) { meaning = .expression(expression) }

  /// Bans that match addresses under one host, or under every host. Addresses are grouped into few bans,
  /// because every ban is tested against every object. No address may contain white space.
  static func addresses(_ paths: [String], host: String?) -> [Ban] {
    groups(of: paths).map { Ban(.addresses($0, host: host)) }
  }

  /// Bans that match objects tagged with one of the keys, in either header.
  static func keys(_ keys: [String]) -> [Ban] {
    groups(of: keys).flatMap { group in TagHeader.allCases.map { Ban(.tagged(group, in: $0)) } }
  }

  /// The expression that is sent to Varnish.
  var expression: BanExpression {
    switch meaning {
    case .expression(let expression): expression
    case .addresses(let paths, let host):
      paths.count == 1
        ? Self.address("==", paths[0], host: host)
        : Self.address("~", "^(?:\(alternatives(paths)))$", host: host)
    case .tagged(let keys, let header):
      BanExpression(conditions: [
        BanExpression.Condition(
          field: "obj.http.\(header.rawValue)", comparison: "~", argument: header.pattern(keys))
      ])
    }
  }

  /// Smaller bans that together are equivalent; empty if it cannot be split.
  var parts: [BanExpression] {
    switch meaning {
    case .addresses(let paths, let host) where paths.count > 1:
      paths.map { Self.address("==", $0, host: host) }
    case .tagged(let keys, let header) where keys.count > 1:
      keys.map { Ban(.tagged([$0], in: header)).expression }
    default: []
    }
  }

  private static func address(_ comparison: String, _ argument: String, host: String?) -> BanExpression {
    let address = BanExpression.Condition(
      field: "obj.http.x-url", comparison: comparison, argument: argument)
    let condition = host.map {
      BanExpression.Condition(field: "obj.http.x-host", comparison: "==", argument: $0.lowercased())
    }
    return BanExpression(conditions: [address] + (condition.map { [$0] } ?? []))
  }

  /// The bytes of text in one ban. Escaping can quadruple them, which the command line still accepts. A
  /// longer text gets its own ban.
  static let groupBytes = 1_500

  private static func groups(of texts: [String]) -> [[String]] {
    var groups: [[String]] = []
    var bytes = 0
    for text in texts {
      let size = text.utf8.count + 1
      if groups.isEmpty || bytes + size > groupBytes {
        groups.append([])
        bytes = 0
      }
      groups[groups.count - 1].append(text)
      bytes += size
    }
    return groups
  }
}

/// A regular expression that matches any of the texts.
private func alternatives(_ texts: [String]) -> String {
  var pattern: [UInt8] = []
  for text in texts {
    if !pattern.isEmpty { pattern.append(UInt8(ascii: "|")) }
    // Escape by byte: a parenthesis followed by a combining accent is another `Character`, but still special
    // to PCRE.
    for byte in text.utf8 {
      if specialBytes.contains(byte) { pattern.append(UInt8(ascii: "\\")) }
      pattern.append(byte)
    }
  }
  return String(decoding: pattern, as: UTF8.self)
}

/// The metacharacters of a regular expression.
private let specialBytes = Array(".[]{}()*+?^$|\\#-".utf8)
