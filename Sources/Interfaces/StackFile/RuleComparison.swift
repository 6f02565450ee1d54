internal import Cluster

/// Compares the two readings of files that have not chosen their variables' rules. Its errors name variables, and
/// never show a value.
struct RuleComparison {
  let compose: StackParser.Outcome
  let swarm: StackParser.Outcome
  let fileNames: [String]
  /// The implicit file's name, or nil if Compose reads no `.env`.
  let implicitFileName: String?

  /// The stack, if both rules give the same one.
  func result() throws(StackFileError) -> (StackFile.Contents, [Diagnostic]) {
    let isAccepted = compose.errors.isEmpty && swarm.errors.isEmpty
    if isAccepted, compose.contents.stack == swarm.contents.stack,
      compose.contents.builds == swarm.contents.builds
    {
      return try swarm.result()
    }
    let explanations = explanations()
    let oneSided = [firstError(onlyIn: compose, not: swarm), firstError(onlyIn: swarm, not: compose)]
      .compactMap(\.self)
    guard isAccepted || !explanations.isEmpty || !oneSided.isEmpty else { return try swarm.result() }
    let composePositions = Set(compose.errors.map(Position.init))
    let shared = swarm.errors.filter { composePositions.contains(Position($0)) }
    throw StackFileError(diagnostics: [question] + explanations + oneSided + shared)
  }

  private var question: Diagnostic {
    Diagnostic(
      severity: .error, fileName: fileNames[0], line: 1, column: 1, path: "",
      message: "Compose and Swarm read this stack's variables differently",
      remedy: "add `\(VariableRules.key): compose` or `\(VariableRules.key): swarm` at the top level, "
        + "or pass --variable-rules")
  }

  /// The two rules may word the same mistake differently.
  private struct Position: Hashable {
    let fileName: String
    let line: Int
    let column: Int

    init(_ diagnostic: Diagnostic) {
      fileName = diagnostic.fileName
      line = diagnostic.line
      column = diagnostic.column
    }
  }

  /// One error is enough to show which rules do not fit.
  private func firstError(onlyIn outcome: StackParser.Outcome, not other: StackParser.Outcome) -> Diagnostic?
  {
    let positions = Set(other.errors.map(Position.init))
    guard var error = outcome.errors.first(where: { !positions.contains(Position($0)) }) else { return nil }
    error.message = "by \(outcome.use.rules.programName)'s rules, \(error.message)"
    return error
  }

  // MARK: Differences

  private enum Cause: Hashable {
    case variableFile
    case environmentFile(path: String)
    case filledEmptyValue
    case emptyOverride
    case emptyOverrideOfKey(Place)
    case dollarSign(Place)
  }

  private struct Difference {
    let cause: Cause
    let place: Place
    let names: [String]
  }

  /// One error for each cause, at the first place that has it.
  private func explanations() -> [Diagnostic] {
    let groups = Dictionary(grouping: resultDifferences() + environmentDifferences(), by: \.cause)
    let errors = groups.compactMap { cause, differences -> (Place, Diagnostic)? in
      guard let place = differences.map(\.place).min() else { return nil }
      let names = Set(differences.flatMap(\.names))
      let list = names.sorted().map { "`\($0)`" }.joined(separator: ", ")
      let message = message(for: cause) + (names.isEmpty ? "" : "; this changes \(list)")
      let error = Diagnostic(
        severity: .error, fileName: fileNames[place.fileIndex], line: place.line, column: place.column,
        path: place.path, message: message.abbreviated(toBytes: 2_000))
      return (place, error)
    }
    return errors.sorted { ($0.0, $0.1.message) < ($1.0, $1.1.message) }.prefix(200).map(\.1)
  }

  private func message(for cause: Cause) -> String {
    switch cause {
    case .variableFile:
      implicitFileName.map { "only Compose reads `\($0)`" }
        ?? "the two rules read a comment, an escape or a quoted CRLF in an --env-file differently"
    case .environmentFile(let path): "Compose and Swarm take different values from `\(path)`"
    case .filledEmptyValue: "only Swarm replaces an empty value with this command's variable of the same name"
    case .emptyOverride, .emptyOverrideOfKey:
      "only Compose lets an empty value override an earlier file's value"
    case .dollarSign: "Compose and Swarm read `$` in this value differently"
    }
  }

  private func resultDifferences() -> [Difference] {
    let environmentPlaces = Set(
      [compose, swarm].flatMap { $0.use.environments.values.flatMap(\.values) }.map(\.place))
    return swarm.use.results.compactMap { place, result in
      guard let other = compose.use.results[place], other.value != result.value,
        !environmentPlaces.contains(place)
      else { return nil }
      return switch result.source {
      case .text(let raw): difference(in: raw, at: place)
      case .variable(let name):
        Difference(cause: .variableFile, place: place, names: [name].filter(isSuppliedDifferently))
      case .emptyOverride(let raw) where other.value != "": difference(in: raw, at: place)
      case .emptyOverride: Difference(cause: .emptyOverrideOfKey(place), place: place, names: [])
      }
    }
  }

  private func environmentDifferences() -> [Difference] {
    compose.use.environments.flatMap { path, composeValues -> [Difference] in
      guard let swarmValues = swarm.use.environments[path] else { return [] }
      return Set(composeValues.keys).union(swarmValues.keys).compactMap { name in
        difference(of: name, compose: composeValues[name], swarm: swarmValues[name])
      }
    }
  }

  private func difference(of name: String, compose: EnvironmentValue?, swarm: EnvironmentValue?)
    -> Difference?
  {
    guard compose?.text != swarm?.text, let value = swarm ?? compose else { return nil }
    switch (value.origin, compose?.origin) {
    case (.filledEmptyValue, _):
      return Difference(cause: .filledEmptyValue, place: value.place, names: [name])
    case (.outlastedOverride, _): return Difference(cause: .emptyOverride, place: value.place, names: [name])
    case (.file(let path), _), (_, .file(let path)):
      // A name that only Swarm sees may be a line of a private key.
      return Difference(
        cause: .environmentFile(path: path), place: value.place, names: compose == nil ? [] : [name])
    case (.inherited, _): return Difference(cause: .variableFile, place: value.place, names: [name])
    case (.written(let raw), _): return difference(in: raw, at: value.place, also: [name])
    }
  }

  private func difference(in raw: String, at place: Place, also others: [String] = []) -> Difference {
    let names = Interpolation.names(in: raw) { compose.variables($0) != nil || swarm.variables($0) != nil }
    let supplied = names.filter(isSuppliedDifferently)
    guard supplied.isEmpty else {
      return Difference(cause: .variableFile, place: place, names: supplied + others)
    }
    return Difference(cause: .dollarSign(place), place: place, names: names + others)
  }

  private func isSuppliedDifferently(_ name: String) -> Bool {
    compose.variables(name) != swarm.variables(name)
  }
}
