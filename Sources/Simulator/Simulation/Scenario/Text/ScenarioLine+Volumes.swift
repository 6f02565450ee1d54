// MARK: Reading

extension ScenarioLine {
  var isAtArgument: Bool { isAtWord && !startsWith("via") && !startsWith("on") }

  /// `move app on m2`
  mutating func volumeOperation() throws(ScenarioError) -> Operation {
    let operation: VolumeOperation = try choice("an operation on a volume")
    let subject =
      isAtArgument && !operation.isOnlyForStore
      ? try partName(of: operation.namesService ? "service" : "volume") : nil
    return .volume(operation, of: subject, on: operation.takesNode && skip("on") ? try target() : nil)
  }

  mutating func stackOperation() throws(ScenarioError) -> StackOperation {
    switch try choice("an operation on the stack `files`", StackOperation.Word.self) {
    case .deploy: return .deploy(try layout())
    case .rollback: return .rollBack(service: try partName(of: "service"))
    case .scale:
      return .scale(service: try partName(of: "service"), replicas: try count("a number of tasks", in: 0...9))
    case .remove: return .remove
    }
  }

  private mutating func layout() throws(ScenarioError) -> VolumeLayout {
    let expected = "a service with its volumes such as app(data)"
    var layout = VolumeLayout()
    repeat {
      let word = try word(expected)
      let (head, content) = try call(word.text[...], at: word.column)
      guard var content else { throw error(at: word.column, expected: expected, found: "`\(word.text)`") }
      if head == "backup" || head == "imported" {
        while !content.isAtEnd {
          let volume = try content.partName(of: "volume", besides: layout.backedUp + layout.imported)
          if head == "backup" { layout.backedUp.append(volume) } else { layout.imported.append(volume) }
        }
      } else {
        var name = inside(head, at: word.column)
        layout.members.append(
          try content.member(named: try name.partName(of: "service", besides: layout.members.map(\.name))))
      }
    } while isAtArgument
    return layout
  }

  private mutating func member(named name: String) throws(ScenarioError) -> VolumeLayout.Member {
    var member = VolumeLayout.Member(name: name)
    while !isAtEnd {
      let word = try word(
        "a volume, `job`, `bind`, `start-first`, a number of replicas such as `*2`, or a zone such as @a")
      switch word.text {
      case "job": member.isJob = true
      case "bind": member.bindsFile = true
      case "start-first": member.startsFirst = true
      case _ where word.text.hasPrefix("*"):
        var rest = inside(word.text.dropFirst(), at: word.column + 1)
        member.replicas = try rest.count("a number of replicas", in: 1...9)
      case _ where word.text.hasPrefix("@"):
        let zones = names.zones.map { "@\($0)" }
        guard zones.contains(word.text) else { throw unknown(word, expected: "a zone", among: zones) }
        member.zone = String(word.text.dropFirst())
      default:
        let isReadOnly = word.text.hasSuffix(":ro")
        var rest = inside(word.text.dropLast(isReadOnly ? 3 : 0), at: word.column)
        let volume = try rest.partName(of: "volume", besides: member.uses.map(\.volume))
        member.uses.append(.init(volume: volume, isReadOnly: isReadOnly))
      }
    }
    return member
  }

  mutating func partName(of kind: String, besides taken: [String] = []) throws(ScenarioError)
    -> String
  {
    let expected = "a \(kind)'s name of small letters and digits"
    let word = try word(expected)
    guard word.text.allSatisfy({ $0.isASCII && ($0.isLowercase || $0.isNumber) }) else {
      throw error(at: word.column, expected: expected, found: "`\(word.text)`")
    }
    guard !taken.contains(word.text) else { throw error(at: word.column, "`\(word.text)` is named twice") }
    return word.text
  }
}

// MARK: Writing

extension StackOperation {
  enum Word: String, CaseIterable { case deploy, rollback, remove, scale }

  var text: String {
    switch self {
    case .deploy(let layout): "deploy \(layout.text)"
    case .rollBack(let service): "rollback \(service)"
    case .scale(let service, let replicas): "scale \(service) \(replicas)"
    case .remove: "remove"
    }
  }
}

extension VolumeLayout {
  fileprivate var text: String {
    let lists = [("backup", backedUp), ("imported", imported)].filter { !$0.1.isEmpty }
    return (members.map { ($0.name, $0.words) } + lists).map { "\($0)(\($1.joined(separator: " ")))" }
      .joined(separator: " ")
  }
}

extension VolumeLayout.Member {
  fileprivate var words: [String] {
    var words = isJob ? ["job"] : []
    words += uses.map { $0.isReadOnly ? "\($0.volume):ro" : $0.volume }
    if replicas > 1 { words.append("*\(replicas)") }
    if bindsFile { words.append("bind") }
    if startsFirst { words.append("start-first") }
    if let zone { words.append("@\(zone)") }
    return words
  }
}
