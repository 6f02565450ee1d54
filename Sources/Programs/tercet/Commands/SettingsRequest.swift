import ArgumentParser
import Cluster
import Foundation
import Spelling
import Timing

/// The `NAME=VALUE` arguments of `tercet cluster settings`. No error repeats a text that may be a secret.
struct SettingsRequest {
  private static let names = ["tolerance"] + SettingName.allCases.map(\.rawValue)

  private(set) var tolerance: Tolerance?
  private(set) var values: [Setting] = []

  /// - Parameter readsValues: false checks the arguments, and leaves out the values from files and standard input.
  /// - Throws: `ValidationError` with the form that is expected.
  init(_ arguments: [String], readsValues: Bool) throws {
    var seen: Set<String> = []
    for argument in arguments {
      let sides = argument.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(
        String.init)
      guard sides.count == 2, Self.names.contains(sides[0]) else {
        let isName = sides.count == 2 && sides[0].count <= 20 && sides[0].allSatisfy(\.isLetter)
        let unknown = isName ? "there is no setting \(sides[0]); " : ""
        let hint =
          Suggestion.nearest(to: sides[0], among: Self.names).map { "did you mean \($0)=VALUE? " } ?? ""
        throw ValidationError(
          "\(unknown)\(hint)write NAME=VALUE, such as tolerance=5s; the settings are: \(Self.names.joined(separator: ", "))"
        )
      }
      guard seen.insert(sides[0]).inserted else { throw ValidationError("\(sides[0]) is given twice") }
      if sides[1] != "-", !sides[1].hasPrefix("@") {
        try add(sides[0], sides[1])
      } else if readsValues {
        try add(sides[0], Self.read(sides[0], from: sides[1]))
      }
    }
  }

  private mutating func add(_ name: String, _ value: String) throws {
    if let known = SettingName(rawValue: name) {
      if let reason = known.refusal(of: value) { throw ValidationError(reason) }
      return values.append(Setting(name, value))
    }
    guard let duration = try? GoDuration.duration(value),
      (Tolerance.shortest...Tolerance.longest).contains(Tolerance(duration))
    else {
      throw ValidationError(
        "the tolerance is a time with its unit between \(Tolerance.shortest) and \(Tolerance.longest), such as tolerance=5s"
          + ", not '\(String(value.prefix(30)).escapingControls)'"
      )
    }
    tolerance = Tolerance(duration)
  }

  /// - Parameter source: `-` or `@FILE`.
  private static func read(_ name: String, from source: String) throws -> String {
    var text: String
    if source == "-" {
      let isTerminal = isatty(STDIN_FILENO) == 1
      text = (isTerminal ? getpass("\(name): ").map { String(cString: $0) } : readLine()) ?? ""
    } else {
      let setting = SettingName(rawValue: name)
      let limit = (setting ?? .webhook).maximumBytes
      // This reads enough for a line break, and to notice a longer value.
      guard let file = FileHandle(forReadingAtPath: String(source.dropFirst())),
        let bytes = try? file.read(upToCount: limit + 3) ?? Data(),
        bytes.count <= limit + 2, let content = String(data: bytes, encoding: .utf8)
      else {
        throw ValidationError(
          "the file for \(name) cannot be read as text of up to \(limit) bytes; for a value that begins with @, use \(name)=-"
        )
      }
      text = content
      if text.last?.isNewline == true { text.removeLast() }
      if setting?.listsNetworks == true {
        text = text.split(whereSeparator: \.isNewline).joined(separator: ",")
      }
    }
    // A failed command before a pipe must not remove a receiver.
    guard !text.isEmpty else {
      throw ValidationError("the input for \(name) is empty; to remove it, write \(name)=")
    }
    return text
  }
}
