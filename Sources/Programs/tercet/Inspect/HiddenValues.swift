import Cluster
import StackFile
import YAMLReader

/// Puts variables in place of the deployed values that a plan would hide.
final class HiddenValues {
  /// The variables that the file uses, in its order.
  private(set) var names: [String] = []
  /// The values that restore the deployed stack, by variable. The paths of secrets' and configs' files are not known.
  private(set) var values: [String: String] = [:]
  private var used: Set<String> = []
  private let reveals: Bool

  /// - Parameter reveals: whether the values are written in the file.
  init(reveals: Bool) { self.reveals = reveals }

  /// The values of one service, database, volume or certificate.
  struct Scope {
    fileprivate let variables: HiddenValues
    fileprivate let owner: String
    fileprivate let hiddenKeys: Set<String>

    /// - Parameter key: of an `Attribute`.
    func hides(_ key: String) -> Bool { hiddenKeys.contains(key) }

    /// - Parameter label: for the variable's name, if that is not the key.
    func text(_ value: String?, at key: String, label: String? = nil) -> YAMLValue? {
      guard let value, hides(key) else { return .text(value) }
      return variables.add("\(owner)_\(label ?? key)", value: value)
    }

    /// A hidden command is one variable, which is split into words as by a shell.
    func command(_ words: [String]?, at key: String) -> YAMLValue? {
      guard let words, !words.isEmpty, hides(key) else { return .texts(words) }
      let quoted = words.map { word in
        "'" + word.unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined() + "'"
      }
      return text(quoted.joined(separator: " "), at: key)
    }

    /// Each item of a hidden list is a variable.
    func items(_ items: [String], at key: String) -> [YAMLValue] {
      items.compactMap { text($0, at: key) }
    }

    /// Settings that have an attribute each, named `prefix.NAME`.
    func settings(_ settings: [Setting], at prefix: String) -> YAMLValue? {
      var fields = Fields()
      for setting in settings {
        let label = prefix == "environment" ? setting.name : nil
        fields[setting.name] = text(setting.value, at: "\(prefix).\(setting.name)", label: label)
      }
      return fields.optionalMapping
    }
  }

  func scope(of owner: String, _ attributes: [Attribute]) -> Scope {
    let hidden = attributes.filter(ValueMask(InsertedValues()).hidesOld).map(\.key)
    return Scope(variables: self, owner: owner, hiddenKeys: reveals ? [] : Set(hidden))
  }

  /// A reference to a new variable. It is required, because a deploy would replace the hidden value with an empty one.
  func add(_ label: String, value: String?) -> YAMLValue {
    let words = label.uppercased().utf8.split { !$0.isWordCharacter }.map {
      String(decoding: $0, as: UTF8.self)
    }
    let beginsWithDigit = label.first?.isNumber ?? false
    let stem = (beginsWithDigit ? "_" : "") + words.joined(separator: "_")
    let name = stem.unique { used.contains($0) }
    used.insert(name)
    names.append(name)
    values[name] = value
    return .string("${\(name)?}")
  }
}

extension String {
  /// The text itself, or with the lowest number that makes it free.
  func unique(isTaken: (String) -> Bool) -> String {
    var candidate = self
    var number = 1
    while isTaken(candidate) {
      number += 1
      candidate = "\(self)_\(number)"
    }
    return candidate
  }
}
