import Cluster

extension ScenarioLine {
  /// `applied(m2)>=40`, `database(shop)=promoting`, `leader=m3`, `all-applied`
  mutating func condition() throws(ScenarioError) -> Scenario.Condition {
    let word = try word("a condition such as applied(m2)>=40, database(shop)=sync, leader=m3 or one-primary")
    if let goal = Scenario.Goal(rawValue: word.text) { return .goal(goal) }
    guard let comparison = try comparison(word) else {
      throw unknown(
        word, expected: "a condition such as applied(m2)>=40, database(shop)=sync, leader=m3 or one-primary",
        among: Scenario.Goal.allCases.map(\.rawValue))
    }
    switch comparison.name {
    case "served": return .served(try machines(comparison))
    case "status": return .status(try status(comparison))
    case "leader": return .leader(try leader(comparison))
    case "database": return try mode(comparison)
    case "problem": return .problem(try problem(comparison))
    case "operation": return .operation(try operationKind(comparison)?.rawValue)
    default:
      return .bound(
        try bound(comparison, known: ["served", "status", "leader", "database", "problem", "operation"]))
    }
  }

  /// `elections>=2`
  mutating func bound() throws(ScenarioError) -> Scenario.Bound {
    let expected = "a bound such as elections>=2"
    let word = try word(expected)
    guard let comparison = try comparison(word) else {
      throw error(at: word.column, expected: expected, found: "`\(word.text)`")
    }
    return try bound(comparison, known: [])
  }

  /// `name(argument)>=value`
  private struct Comparison {
    var name: String
    var nameColumn: Int
    var argument: ScenarioLine?
    var relation: Scenario.Bound.Relation
    var value: String
    var valueColumn: Int
  }

  private func comparison(_ word: Word) throws(ScenarioError) -> Comparison? {
    guard let at = word.text.firstIndex(where: { "<>=".contains($0) }) else { return nil }
    let sign = word.text[at...].prefix { "<>=".contains($0) }
    let left = word.text[..<at]
    let (name, argument) = try call(left, at: word.column)
    let column = word.column + left.count
    guard let relation = Scenario.Bound.Relation(rawValue: String(sign)) else {
      throw error(at: column, expected: "`>=`, `<=` or `=`", found: "`\(sign)`")
    }
    return Comparison(
      name: String(name), nameColumn: word.column, argument: argument, relation: relation,
      value: String(word.text[sign.endIndex...]), valueColumn: column + sign.count)
  }

  private func bound(_ comparison: Comparison, known: [String]) throws(ScenarioError) -> Scenario.Bound {
    guard let value = Quantity.count(comparison.value) else {
      throw error(
        at: comparison.valueColumn, expected: "a whole number",
        found: comparison.value.isEmpty ? "nothing" : "`\(comparison.value)`")
    }
    return Scenario.Bound(try measure(comparison, known: known), comparison.relation, value)
  }

  private static let measuresOfMachines: [String: @Sendable (Target) -> Scenario.Measure] = [
    "applied": { .applied($0) }, "unsynced": { .unsynced($0) }, "unsynced-votes": { .unsyncedVotes($0) },
    "unflushed": { .unflushed($0) }, "tasks": { .tasks($0) }, "transferring": { .transferring($0) },
    "volumes": { .volumes($0) }, "unjoined": { .unjoined($0) },
  ]

  private func measure(_ comparison: Comparison, known: [String]) throws(ScenarioError) -> Scenario.Measure {
    if let measure = Self.measuresOfMachines[comparison.name] {
      guard var argument = comparison.argument else {
        throw error(
          at: comparison.nameColumn, expected: "a machine in parentheses such as \(comparison.name)(m2)",
          found: "`\(comparison.name)`")
      }
      let target = try argument.target()
      try argument.finish()
      return measure(target)
    }
    guard let counter = Scenario.Measure.Counter(rawValue: comparison.name) else {
      throw unknown(
        Word(text: comparison.name, column: comparison.nameColumn), expected: "a counter or a measure",
        among: Scenario.Measure.Counter.allCases.map(\.rawValue) + Self.measuresOfMachines.keys.sorted()
          + known)
    }
    if let argument = comparison.argument {
      throw error(
        at: argument.column - 1, "`\(counter.rawValue)` counts for the whole cluster",
        remedy: "leave the parentheses out")
    }
    return .counter(counter)
  }

  private mutating func leader(_ comparison: Comparison) throws(ScenarioError) -> Target? {
    try requireEqual(comparison)
    return comparison.value == "none" ? nil : try machines(comparison)
  }

  private mutating func machines(_ comparison: Comparison) throws(ScenarioError) -> Target {
    try requireEqual(comparison)
    // `leader=zone a` is two words.
    let zone = comparison.value == "zone" ? try word("a zone").text : nil
    let text = comparison.value + (zone.map { " \($0)" } ?? "")
    var value = inside(text[...], at: comparison.valueColumn)
    let target = try value.target()
    try value.finish()
    return target
  }

  private func mode(_ comparison: Comparison) throws(ScenarioError) -> Scenario.Condition {
    try requireEqual(comparison)
    guard var argument = comparison.argument else {
      throw error(
        at: comparison.nameColumn, expected: "a database in parentheses such as database(shop)",
        found: "`database`")
    }
    let database = try argument.databaseArgument()
    let mode: Scenario.ModeName = try Self.choice(
      "a database's mode", of: Word(text: comparison.value, column: comparison.valueColumn), in: self)
    return .mode(database: database, mode)
  }

  private func problem(_ comparison: Comparison) throws(ScenarioError) -> ProblemCode {
    try requireEqual(comparison)
    return try code(Word(text: comparison.value, column: comparison.valueColumn))
  }

  private func code(_ word: Word) throws(ScenarioError) -> ProblemCode {
    let codes = ProblemCode.names.map(\.value)
    guard codes.contains(word.text) else {
      throw unknown(word, expected: "a problem's code such as database_copy_behind", among: codes)
    }
    return ProblemCode(rawValue: word.text)
  }

  private func status(_ comparison: Comparison) throws(ScenarioError) -> StatusCondition {
    try requireEqual(comparison)
    var condition = StatusCondition(claims: [])
    if var argument = comparison.argument {
      condition.manager = try argument.target()
      try argument.finish()
    }
    var column = comparison.valueColumn
    for text in comparison.value.split(separator: ",", omittingEmptySubsequences: false) {
      condition.claims.append(try claim(Word(text: String(text), column: column)))
      column += text.count + 1
    }
    return condition
  }

  private func claim(_ word: Word) throws(ScenarioError) -> StatusCondition.Claim {
    let key = String(word.text.prefix { $0 != ":" })
    guard key != word.text else { return key == "ok" ? .hasNoProblems : .cause(try code(word)) }
    let value = Word(text: String(word.text.dropFirst(key.count + 1)), column: word.column + key.count + 1)
    var rest = inside(value.text[...], at: value.column)
    switch key {
    case "with": return .has(try code(value))
    case "no": return .lacks(try code(value))
    case "by": return .answeredBy(try rest.target())
    case "spares": return .spares(try rest.target())
    default:
      throw unknown(
        Word(text: key, column: word.column), expected: "a claim such as no:service_degraded",
        among: ["with", "no", "by", "spares"])
    }
  }

  private func operationKind(_ comparison: Comparison) throws(ScenarioError) -> ClusterOperation.Kind? {
    try requireEqual(comparison)
    if comparison.value == "none" { return nil }
    let word = Word(text: comparison.value, column: comparison.valueColumn)
    let kind: ClusterOperation.Kind = try Self.choice("a kind of operation, or `none`", of: word, in: self)
    return kind
  }

  private func requireEqual(_ comparison: Comparison) throws(ScenarioError) {
    guard comparison.relation == .equal else {
      throw error(
        at: comparison.valueColumn - comparison.relation.rawValue.count, expected: "`=`",
        found: "`\(comparison.relation.rawValue)`")
    }
  }
}

extension Scenario.Condition {
  /// As scenario files write it.
  public var text: String {
    switch self {
    case .bound(let bound): bound.text
    case .mode(let database, let mode): "database(\(database))=\(mode.rawValue)"
    case .served(let target): "served=\(target.text)"
    case .leader(let target): "leader=\(target?.text ?? "none")"
    case .problem(let code): "problem=\(code.rawValue)"
    case .operation(let kind): "operation=\(kind ?? "none")"
    case .goal(let goal): goal.rawValue
    case .status(let status): status.text
    }
  }
}

extension Scenario.Bound {
  /// As scenario files write it.
  public var text: String { "\(measure.text)\(relation.rawValue)\(value)" }
}

extension Scenario.Measure {
  /// As scenario files write it.
  public var text: String {
    switch self {
    case .applied(let target): "applied(\(target.text))"
    case .unsynced(let target): "unsynced(\(target.text))"
    case .unsyncedVotes(let target): "unsynced-votes(\(target.text))"
    case .unflushed(let target): "unflushed(\(target.text))"
    case .tasks(let target): "tasks(\(target.text))"
    case .transferring(let target): "transferring(\(target.text))"
    case .volumes(let target): "volumes(\(target.text))"
    case .unjoined(let target): "unjoined(\(target.text))"
    case .counter(let counter): counter.rawValue
    }
  }
}
