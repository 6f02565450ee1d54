import Foundation

/// The log of one run of lego, which has no other way to say what went wrong.
struct LegoOutput: Sendable {
  private let lines: [String]

  /// lego 4 writes text. lego 5 writes JSON lines, which are brought into the same form.
  init(_ text: String) {
    struct Record: Decodable {
      let level, msg: String
      let domain, error: String?
    }
    lines = text.split(separator: "\n").map { line in
      guard line.hasPrefix("{"), let record = try? JSONDecoder().decode(Record.self, from: Data(line.utf8))
      else { return String(line) }
      guard record.level == "ERROR" else { return " [INFO] [\(record.domain ?? "")] \(record.msg)" }
      return record.error ?? record.msg
    }
  }

  /// The text after the last progress line.
  var error: String {
    let progress = lines.lastIndex { $0.contains(" [INFO] ") || $0.contains(" [WARN] retry: ") }
    return lines[(progress.map { $0 + 1 } ?? 0)...].joined(separator: "\n")
  }

  /// The ordered domains that the error blames.
  func failed(among domains: [String]) -> [String] {
    let error = error
    if let list = error.range(of: "one or more domains had a problem:").map({ error[$0.upperBound...] }) {
      return domains.filter { list.contains("\n[\($0)] ") || list.contains(" [\($0): ") }
    }
    // The issuer refused the whole order. Let's Encrypt does that for a name that has failed too often, and says so only
    // in words. Its other limits name registered domains, which are not at fault.
    let marks = [
      ":rejectedIdentifier", "too many failed authorizations", "temporarily prevented from requesting",
    ]
    guard let start = marks.lazy.compactMap({ error.range(of: $0) }).first?.upperBound else { return [] }
    let words = error[start...].split { !($0.isLetter || $0.isNumber || "*.-".contains($0)) }
    return domains.filter { words.contains($0[...]) || words.contains("\($0)."[...]) }
  }

  /// The ordered domains for which the issuer relied on an earlier validation.
  func reused(among domains: [String]) -> [String] {
    let skipped = lines.filter { $0.contains("already valid; skipping") }
    return domains.filter { domain in skipped.contains { $0.contains(" [\(domain)] ") } }
  }

  /// Whether an authorisation may have stayed valid.
  var keptAuthorizations: Bool {
    lines.contains { $0.contains("Unable to deactivate the auth") || $0.contains("Unable to get the auth") }
  }

  /// Whether the issuer may have sent a `Retry-After`.
  var isThrottled: Bool { error.range(of: #"(^|\s)(429|503)\s"#, options: .regularExpression) != nil }

  var isUnauthorized: Bool { error.contains("acme:error:unauthorized") }
}
