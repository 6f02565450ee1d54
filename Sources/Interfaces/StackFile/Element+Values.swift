internal import Cluster
internal import Quantities
import Spelling
internal import Timing

/// Typed scalars. Each reader returns nil after reporting an error at the element.
extension Element {
  func nonEmptyText() -> String? {
    guard let text = text() else { return nil }
    guard !text.isEmpty else {
      error("the value is empty")
      return nil
    }
    return text
  }

  /// The text, or nil for an empty text too: Docker takes an empty optional value, such as `${USER:-}`, for
  /// an unset one.
  func optionalText() -> String? { text().flatMap { $0.isEmpty ? nil : $0 } }

  /// The value of a variable, label or option, as it is written. Docker would rewrite an unquoted number there.
  func settingText() -> String? {
    if isUntypedScalar, let raw = rawText, let number = YAMLNumber.canonicalText(raw), number != raw {
      warning(
        .asWritten,
        "this is passed on as it is written, but Docker rewrites it as a number (0644 becomes 420, 1.10 "
          + "becomes 1.1)", remedy: "write the value that the service needs in quotes")
    }
    return text()
  }

  func bool() -> Bool? { text().flatMap(bool) }

  /// - Parameter text: the element's value, or a part of it.
  func bool(_ text: String) -> Bool? {
    if let value = Self.boolean(text) { return value }
    error("`\(text)` is neither true nor false")
    return nil
  }

  /// The Boolean value, or nil if the text is neither true nor false.
  static func boolean(_ text: String) -> Bool? {
    switch text.lowercased() {
    case "true", "yes", "on", "y": true
    case "false", "no", "off", "n": false
    default: nil
    }
  }

  func integer(_ range: ClosedRange<Int>) -> Int? {
    guard let text = text() else { return nil }
    let number = isUntypedScalar && rawText == text ? YAMLNumber.integer(text) : nil
    guard let value = number.flatMap({ Int(exactly: $0) }) ?? Int(text), range.contains(value) else {
      let bounds =
        range.upperBound == .max
        ? "of \(range.lowerBound) or more" : "from \(range.lowerBound) to \(range.upperBound)"
      error("`\(text)` is not a whole number \(bounds)")
      return nil
    }
    return value
  }

  func port() -> Int? { integer(1...65535) }

  func duration() -> Duration? {
    guard let duration = quantity(GoDuration.duration) else { return nil }
    guard duration <= Service.maximumDuration else {
      error("a duration must not be longer than a year")
      return nil
    }
    return duration
  }

  func byteCount() -> Int64? { quantity(DockerSize.bytes) }

  func nanoCPUs() -> Int64? {
    if quietText == "" { return text().map { _ in 0 } }
    return quantity { text throws(MalformedQuantity) in
      try DecimalNumber.fraction(text, partsOfOne: 1_000_000_000)
    }
  }

  /// A ratio from 0 to 1 in thousandths.
  func permille() -> Int? {
    let parts = quantity { text throws(MalformedQuantity) in
      try DecimalNumber.fraction(text, partsOfOne: 1000, dropsRemainder: true)
    }
    guard let parts else { return nil }
    guard parts <= 1000 else {
      error("a ratio must be between 0 and 1")
      return nil
    }
    return Int(parts)
  }

  private func quantity<Value>(_ read: (String) throws(MalformedQuantity) -> Value) -> Value? {
    guard let text = text() else { return nil }
    do { return try read(text) } catch {
      self.error(error.message)
      return nil
    }
  }

  /// One of a few words, in any case and with `_` for `-`. Nil for an empty text too.
  func choice<Value>(_ choices: KeyValuePairs<String, Value>) -> Value? {
    guard let text = optionalText() else { return nil }
    let spellings = [text, text.lowercased().replacing("_", with: "-")]
    if let choice = choices.first(where: { spellings.contains($0.key) }) { return choice.value }
    let near = Suggestion.nearest(to: text, among: choices.map(\.key))
    error(
      "`\(text)` is not one of \(choices.map { "`\($0.key)`" }.joined(separator: ", "))",
      remedy: near.map { "did you mean `\($0)`?" })
    return nil
  }
}

/// Typed lists and mappings.
extension Element {
  /// The scalars below, or this one.
  var scalars: [Element] {
    guard isList || isMapping else { return [self] }
    return (isList ? list() ?? [] : (fields() ?? []).map(\.value)).flatMap(\.scalars)
  }

  /// The elements of a list, or this one.
  var oneOrMore: [Element] { isList ? list() ?? [] : [self] }

  /// One key of a mapping whose other keys another reader checks; nil if it is absent or has no value.
  func value(_ key: String) -> Element? {
    isMapping ? fields()?.first { $0.key == key && !$0.value.isNull }?.value : nil
  }

  /// A list of texts.
  func texts() -> [String] { list()?.compactMap { $0.text() } ?? [] }

  /// One text, or a list of them.
  func oneOrMoreTexts() -> [String] { isList ? texts() : text().map { [$0] } ?? [] }

  /// A command: a list as it is, or one line split as a shell would. Nil if it is empty, which keeps the
  /// image's command.
  func command() -> [String]? {
    if isList {
      let words = texts()
      return words.isEmpty ? nil : words
    }
    guard let line = text() else { return nil }
    guard let split = ShellWords(line) else {
      error("a quote in the command is not closed")
      return nil
    }
    if line.unicodeScalars.contains(where: { !$0.isASCII && $0.properties.isWhitespace }) {
      warning(
        .asInSwarm,
        "the command has a no-break or typographic space, which does not separate words",
        remedy: "use a plain space, or write the command as a list")
    }
    if split.dropsBackslash {
      warning(
        .asInSwarm,
        "a backslash inside double quotes is removed, as by Docker",
        remedy: "double it, or write the command as a list")
    }
    return split.words.isEmpty ? nil : split.words
  }

  /// Names with values, from a mapping or a list of `NAME=value`. Sorted by name; the last duplicate wins.
  /// - Parameters:
  ///   - missing: the value for a name without one; nil omits the setting.
  ///   - check: validates a setting and reports at its element.
  ///   - value: reads a value of a mapping.
  func settings(
    missing: (Element, String) -> String? = { _, _ in "" },
    check: (Element, Setting) -> Void = { _, _ in }, value: (Element) -> String? = { $0.settingText() }
  ) -> [Setting] {
    var values: [String: String] = [:]
    if isList {
      for item in list() ?? [] {
        guard let text = item.text() else { continue }
        let (name, value) = text.assignment
        guard !name.isEmpty else {
          item.error("expected NAME=value")
          continue
        }
        values[name] = value ?? missing(item, name)
        if let value = values[name] { check(item, Setting(name, value)) }
      }
    } else {
      for field in fields() ?? [] {
        guard !field.key.isEmpty else {
          field.keyElement.error("the name is empty")
          continue
        }
        values[field.key] = field.value.isNull ? missing(field.value, field.key) : value(field.value)
        if let value = values[field.key] { check(field.value, Setting(field.key, value)) }
      }
    }
    return values.map { Setting($0.key, $0.value) }.sorted()
  }
}
