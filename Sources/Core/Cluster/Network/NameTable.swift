/// Two stacks on a shared network may both have a `db`: each sees its own. Earlier cases win.
enum NamePrecedence: Comparable { case ownService, ownHost, service, host }

/// The answers to one name.
struct NameEntry<Answer: Hashable & Sendable>: Hashable, Sendable {
  var precedence: NamePrecedence
  var answers: [Answer] = []

  /// Answers of equal precedence share the name.
  fileprivate mutating func add(_ answer: Answer, as precedence: NamePrecedence) {
    if precedence < self.precedence { self = Self(precedence: precedence) }
    if precedence == self.precedence, !answers.contains(answer) { answers.append(answer) }
  }
}

/// Collects the names that a container sees.
struct NameTable<Answer: Hashable & Sendable> {
  private var claims: [(name: String, answer: Answer, precedence: NamePrecedence)] = []

  /// By the name in lower case.
  var entries: SortedMap<String, NameEntry<Answer>> {
    var entries = SortedMap<String, NameEntry<Answer>>()
    entries.reserveCapacity(claims.count)
    for (name, answer, precedence) in claims.sorted(by: { $0.name < $1.name }) {
      entries[name, default: NameEntry(precedence: precedence)].add(answer, as: precedence)
    }
    return entries
  }

  /// Docker also answers each name with its network as the domain. An invalid name is left out.
  mutating func add(_ name: String, on networks: [String], _ answer: Answer, as precedence: NamePrecedence) {
    guard let name = canonicalHostName(name) else { return }
    claims.append((name, answer, precedence))
    for network in networks {
      if let qualified = canonicalHostName(name + "." + network) {
        claims.append((qualified, answer, precedence))
      }
    }
  }
}

/// The name in lower case; nil if it is not a valid host name.
func canonicalHostName(_ name: String) -> String? {
  guard isValidHostName(name) else { return nil }
  // A valid name is ASCII, and `lowercased()` looks up each character in Unicode's tables.
  var name = name
  let hasUpperCase = name.withUTF8 { $0.contains { $0 >= UInt8(ascii: "A") && $0 <= UInt8(ascii: "Z") } }
  return hasUpperCase ? name.lowercased() : name
}
