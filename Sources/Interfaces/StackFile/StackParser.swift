internal import YAMLReader

/// Reads a stack's files by the variables' rules that they ask for. If they do not ask, it reads them by both rules,
/// and refuses them unless the results agree.
struct StackParser {
  /// A function that gets the merged files.
  typealias Read = (Element, Reading) -> StackFile.Contents

  /// The result of one set of rules.
  struct Outcome {
    var contents: StackFile.Contents
    var diagnostics: [Diagnostic]
    let use: VariableUse
    /// Whether the reading has ended early, at a limit.
    let isAbandoned: Bool
    /// The environment, over the files of variables.
    let variables: (String) -> String?

    var errors: [Diagnostic] { diagnostics.filter { $0.severity == .error } }

    func result() throws(StackFileError) -> (StackFile.Contents, [Diagnostic]) {
      guard errors.isEmpty else { throw StackFileError(diagnostics: diagnostics) }
      return (contents, diagnostics)
    }
  }

  private let sources: [StackFile.Source]
  private let options: VariableOptions
  private let documents: [YAMLNode]
  /// The rules for variables, or nil if neither the command nor a file has chosen.
  private let rules: VariableRules?

  /// - Throws: if a file is not a YAML mapping.
  init(_ sources: [StackFile.Source], options: VariableOptions) throws(StackFileError) {
    precondition(!sources.isEmpty, "a stack has at least one file")
    var reading: Reading?
    var roots: [Element] = []
    for source in sources {
      guard let text = TextFile.text(of: source.bytes) else {
        throw StackFileError(diagnostics: [
          YAMLDocument.encodingDiagnostic(source.bytes, fileName: source.fileName)
        ])
      }
      let own = Reading(fileName: source.fileName, surroundings: source.surroundings, after: reading)
      if let root = YAMLDocument.root(of: text, reading: own), root.fields() != nil { roots.append(root) }
      reading = own
    }
    let declared = VariableRules.declared(in: roots)
    if let reading, reading.hasErrors { throw StackFileError(diagnostics: reading.sortedDiagnostics) }
    self.sources = sources.map(Self.readingFilesOnce)
    self.options = options
    documents = roots.map(\.node)
    rules = options.rules ?? declared
  }

  func parse(with read: Read) throws(StackFileError) -> (StackFile.Contents, [Diagnostic]) {
    if let rules { return try outcome(by: rules, read).result() }
    let swarm = try outcome(by: .swarm, read)
    guard swarm.use.mayDependOnRules else { return try swarm.result() }
    let compose = try outcome(by: .compose, read)
    if swarm.isAbandoned, compose.isAbandoned { return try swarm.result() }
    return try RuleComparison(
      compose: compose, swarm: swarm, fileNames: sources.map(\.fileName),
      implicitFileName: options.files.isEmpty ? options.implicitFile?.name : nil
    ).result()
  }

  /// - Throws: if an `--env-file` has errors.
  private func outcome(by rules: VariableRules, _ read: Read) throws(StackFileError) -> Outcome {
    let environment = sources[0].surroundings.variables
    let readsImplicitFile = rules == .compose && options.files.isEmpty
    var supplied: [String: String] = [:]
    let files = readsImplicitFile ? [options.implicitFile].compactMap(\.self) : options.files
    let fileDiagnostics = files.flatMap { $0.read(by: rules, environment: environment, into: &supplied) }
    let isGuess = readsImplicitFile && self.rules == nil
    if !isGuess, fileDiagnostics.contains(where: { $0.severity == .error }) {
      throw StackFileError(diagnostics: fileDiagnostics)
    }
    let use = VariableUse(rules: rules)
    var needsFiles = false
    var readings: [Reading] = []
    for source in sources {
      var surroundings = source.surroundings
      surroundings.variables = { name in
        use.mayDependOnRules = true
        if let value = source.surroundings.variables(name) { return value }
        guard name != "COMPOSE_PROJECT_NAME" else {
          return supplied[name] ?? (rules == .compose ? use.stackName : nil)
        }
        needsFiles = true
        return supplied[name]
      }
      readings.append(
        Reading(fileName: source.fileName, surroundings: surroundings, use: use, after: readings.last))
    }
    let roots = zip(documents, readings).map { Element(node: $0, path: "", reading: $1) }
    var contents = read(roots.dropFirst().reduce(roots[0], Merging.stack), readings[0])
    contents.insertedValues = use.inserted
    // A `.env` that nobody has asked for may belong to another program.
    let diagnostics = (isGuess && !needsFiles ? [] : fileDiagnostics) + readings[0].sortedDiagnostics
    return Outcome(
      contents: contents, diagnostics: diagnostics, use: use, isAbandoned: readings[0].isAbandoned,
      variables: { [supplied] in environment($0) ?? supplied[$0] })
  }

  /// A secret's file may be a pipe.
  private static func readingFilesOnce(_ source: StackFile.Source) -> StackFile.Source {
    var files: [String: [UInt8]] = [:]
    var result = source
    result.surroundings.readFile = { path in
      files[path] = files[path] ?? source.surroundings.readFile(path)
      return files[path]
    }
    return result
  }
}
