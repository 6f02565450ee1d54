/// Records where the variables' rules have decided a value, during one reading of a stack's files.
final class VariableUse {
  /// A value that depends on the rules.
  struct Result {
    enum Source {
      /// The text before interpolation.
      case text(String)
      /// The name of a variable that is looked up without `$`.
      case variable(String)
      /// A value in an override file that is empty after interpolation. The text is the value before that.
      case emptyOverride(String)
    }

    let source: Source
    /// The value, or nil if the text is refused, the variable is not set, or the override is ignored.
    let value: String?
  }

  let rules: VariableRules
  /// False if the other rules would certainly give the same stack.
  var mayDependOnRules = false
  /// Compose defines `COMPOSE_PROJECT_NAME` itself.
  var stackName: String?
  private(set) var results: [Place: Result] = [:]
  /// The environments, by the path of each service's `environment`.
  private(set) var environments: [String: [String: EnvironmentValue]] = [:]
  private(set) var inserted = InsertedValues()
  private var insertedPlaces: Set<Place> = []

  init(rules: VariableRules) { self.rules = rules }

  func note(_ result: Result, at place: Place) {
    mayDependOnRules = true
    results[place] = result
  }

  func note(environment: [String: EnvironmentValue], at path: String) {
    environments[path] = environment
    for (name, value) in environment { inserted.set("\(path).\(name)", isInserted: value.isInserted) }
  }

  /// Records that a variable's value has become a part of a text.
  func noteInsertion(into text: String, writtenAs raw: String, at place: Place) {
    insertedPlaces.insert(place)
    inserted.set(place.path, isInserted: true)
    // A plan shows all hosts as one value.
    if let hosts = place.path.firstRange(of: ".extra_hosts") {
      inserted.set(String(place.path[..<hosts.upperBound]), isInserted: true)
    }
    guard place.path.hasSuffix("]"), let bracket = place.path.lastIndex(of: "[") else { return }
    // The item is a word of a command, or `NAME=value`.
    let list = String(place.path[..<bracket])
    inserted.set(list, isInserted: true)
    let (name, value) = text.assignment
    if value != raw.assignment.value { inserted.set("\(list).\(name)", isInserted: true) }
  }

  func hasInsertedValue(at place: Place) -> Bool { insertedPlaces.contains(place) }
}

/// The keys whose values come from a variable or an `env_file`, in whole or in part. Such a value may be a secret.
public struct InsertedValues: Sendable {
  /// The paths of the values, such as `services.web.command` and `services.web.environment.TOKEN`. A long
  /// path is abbreviated.
  public private(set) var paths: Set<String> = []

  public init() {}

  public func contains(_ path: String) -> Bool { paths.contains(Self.abbreviated(path)) }

  fileprivate mutating func set(_ path: String, isInserted: Bool) {
    if isInserted { paths.insert(Self.abbreviated(path)) } else { paths.remove(Self.abbreviated(path)) }
  }

  /// An abbreviated path is a few bytes over the limit, and must stay as it is.
  private static func abbreviated(_ path: String) -> String {
    path.contains("…") ? path : path.abbreviated(toBytes: Element.maximumPathBytes)
  }
}
