internal import CFiles

/// How a kept directory came about.
public enum KeptOrigin: Hashable, Sendable {
  /// A move has sent all of it, or an operator has replaced it with a whole backup.
  case superseded
  /// Tercet has set it aside, and its files may exist nowhere else.
  case displaced
  /// Only its name says that Tercet has set it aside.
  case unknown
}

// The marks hold the token, so they mean nothing on a user's copy or after another run. One that cannot be written only
// makes `tercet volume prune` ask for more.

extension DataDirectory {
  private static let keptMark = "trusted.tercet.kept"
  private static let supersededMark = "trusted.tercet.superseded"

  func markKept() { _ = tercet_set_attribute(kept, Self.keptMark, token) }

  /// Marks the volume's present data, which takes the mark along when it is set aside.
  func markSuperseded() { _ = tercet_set_attribute(path, Self.supersededMark, token) }

  static func origin(ofKept path: String, token: String) -> KeptOrigin {
    func has(_ mark: String) -> Bool {
      var value = [CChar](repeating: 0, count: 64)
      let length = tercet_get_attribute(path, mark, &value, 64)
      return value.prefix(max(0, Int(length))).elementsEqual(token.utf8CString.dropLast())
    }
    guard has(keptMark) else { return .unknown }
    return has(supersededMark) ? .superseded : .displaced
  }
}
