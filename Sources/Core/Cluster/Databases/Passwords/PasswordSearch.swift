/// Counts a password in the variables, arguments, secrets and configs of a task. Callers compare the counts of two
/// revisions, because a password such as `shop` also occurs as the name of a database.
struct PasswordSearch {
  private let password: [UInt8]
  private let successor: [UInt8]

  /// - Parameter successor: the role's present password, which may contain the former one.
  init(for password: String, besides successor: String = "") {
    self.password = Array(password.utf8)
    self.successor = Array(successor.utf8)
  }

  func count(in template: TaskTemplate?, _ secrets: SecretMap) -> Int {
    guard let template else { return 0 }
    let words = template.environment.map(\.value) + (template.entrypoint ?? []) + (template.command ?? [])
    let texts = words.map { Array($0.utf8) } + secrets.files(of: template).map(\.content.bytes)
    let inSuccessor = Self.count(password, in: successor)
    return texts.reduce(0) { sum, text in
      let counts = Self.readings(of: text).map {
        Self.count(password, in: $0) - (inSuccessor == 0 ? 0 : inSuccessor * Self.count(successor, in: $0))
      }
      // In another reading than the one that has the successor, a part of that would count.
      let hasSuccessor =
        inSuccessor > 0 && Self.readings(of: text).contains { Self.count(successor, in: $0) > 0 }
      return sum + max(0, (hasSuccessor ? counts.min() : counts.max()) ?? 0)
    }
  }

  /// As it is; as a URL; and without the backslashes of a connection string, a password file or JSON.
  private static func readings(of text: [UInt8]) -> [[UInt8]] {
    func decoded(_ escape: Unicode.Scalar, length: Int, _ value: (ArraySlice<UInt8>) -> UInt8?) -> [[UInt8]] {
      guard text.contains(UInt8(ascii: escape)) else { return [] }
      var result = [UInt8]()
      var rest = text[...]
      while let byte = rest.popFirst() {
        let escaped = byte == UInt8(ascii: escape) ? value(rest.prefix(length)) : nil
        result.append(escaped ?? byte)
        if escaped != nil { rest = rest.dropFirst(length) }
      }
      return [result]
    }
    return [text] + decoded("%", length: 2) { UInt8(String(decoding: $0, as: UTF8.self), radix: 16) }
      + decoded("\\", length: 1) { $0.first }
  }

  /// Parts of longer words do not count. It takes linear time (Knuth, Morris and Pratt), because it runs in `State.apply`.
  private static func count(_ word: [UInt8], in text: [UInt8]) -> Int {
    guard !word.isEmpty, word.count <= text.count else { return 0 }
    var borders = [0]
    func extend(_ matched: Int, by byte: UInt8) -> Int {
      var matched = matched
      while matched == word.count || matched > 0 && word[matched] != byte { matched = borders[matched - 1] }
      return word[matched] == byte ? matched + 1 : 0
    }
    for byte in word.dropFirst() { borders.append(extend(borders[borders.count - 1], by: byte)) }
    func isInWord(_ place: Int) -> Bool {
      guard text.indices.contains(place), case let character = Character(Unicode.Scalar(text[place])) else {
        return false
      }
      return character.isASCII && (character.isLetter || character.isNumber || character == "_")
    }
    var matched = 0
    var found = 0
    for (place, byte) in text.enumerated() {
      matched = extend(matched, by: byte)
      if matched == word.count, !isInWord(place - matched), !isInWord(place + 1) { found += 1 }
    }
    return found
  }
}
