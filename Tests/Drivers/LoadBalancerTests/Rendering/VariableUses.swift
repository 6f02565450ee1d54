import Foundation

/// The kinds of sections that write and read one of HAProxy's variables.
struct VariableUses: Equatable {
  var writers: Set<String> = []
  var readers: Set<String> = []

  /// The uses in a configuration, by variable. `N` stands for each fingerprint in a name.
  static func inConfiguration(_ text: String) -> [String: VariableUses] {
    var uses: [String: VariableUses] = [:]
    for section in text.components(separatedBy: "\n\n") {
      let kind = kind(ofSection: section.prefix { $0 != "\n" })
      for match in section.matches(of: /(set-var(?:-fmt)?[( ])?((?:proc|sess|txn)\.[a-z0-9_.]+)/) {
        let (_, assignment, name) = match.output
        let variable = String(name.replacing(/[0-9]+/, with: "N"))
        if assignment == nil {
          uses[variable, default: VariableUses()].readers.insert(kind)
        } else {
          uses[variable, default: VariableUses()].writers.insert(kind)
        }
      }
    }
    return uses
  }

  /// The rows of the README's table, in their order. The configuration cannot show what tercetd does.
  static func inTable(_ text: String) -> [(variable: String, uses: VariableUses)] {
    func sections(_ cell: Substring) -> Set<String> {
      Set(cell.split { ", ".contains($0) }.map(String.init)).subtracting(["tercetd"])
    }
    return text.split(separator: "\n").compactMap { line in
      let cells = line.split(separator: "|")
      guard cells.count == 5, let name = cells[0].wholeMatch(of: /\s*`(.+)`\s*/)?.1 else { return nil }
      return (String(name), VariableUses(writers: sections(cells[2]), readers: sections(cells[3])))
    }
  }

  /// The README's name for a section with this title.
  private static func kind(ofSection title: Substring) -> String {
    let words = title.split { " :".contains($0) }.map(String.init)
    guard words.count > 1 else { return String(title) }
    if words[1] == "tercet" { return words[2] }
    if words[0] == "frontend" { return "port" }
    return ["database", "roles"].contains(words[1]) ? words[1] : words[3]
  }
}
