extension ScenarioLine {
  /// `blog wiki(second-zone single)`: the rest of the line.
  mutating func siteStacks() throws(ScenarioError) -> [SiteStack] {
    var stacks: [SiteStack] = []
    repeat {
      let word = try word("a stack such as blog or wiki(reversed single)")
      let (name, inside) = try call(word.text[...], at: word.column)
      var stack = SiteStack(
        try Self.choice("a stack", of: Word(text: String(name), column: word.column), in: self))
      guard !stacks.contains(where: { $0.name == stack.name }) else {
        throw error(at: word.column, "`\(name)` is named twice")
      }
      if var options = inside {
        if !options.startsWith("single") {
          stack.zones = try options.choice("its database's zones, or `single`")
        }
        stack.isSingle = options.skip("single")
        try options.finish()
      }
      stacks.append(stack)
    } while !isAtEnd
    return stacks
  }

  /// The whole text between parentheses.
  mutating func databaseArgument() throws(ScenarioError) -> String {
    let database = try word("a database")
    try finish()
    guard Scenario.databases.contains(database.text) else {
      throw unknown(database, expected: "a database of the example stack", among: Scenario.databases)
    }
    return database.text
  }
}

extension SiteStack {
  /// As scenario files write it.
  var text: String {
    let options = (zones == .both ? [] : [zones.rawValue]) + (isSingle ? ["single"] : [])
    return name.rawValue + (options.isEmpty ? "" : "(\(options.joined(separator: " ")))")
  }
}
