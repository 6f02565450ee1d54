/// StackFile: parses Docker's stack format (compose-spec with `deploy:`) into a `Stack`, with a line for
/// every diagnostic.
///
/// The file is read as YAML nodes, never as typed YAML: each scalar is text until a key says what it means, so
/// that `22:22` stays a port and `0644` a mode. Where Docker's documents leave a value open, the default is Swarm's.

public import Cluster

public enum StackFile {
  /// A file's external inputs: variables, other files and its directory.
  public struct Surroundings {
    /// The value of a variable in the command's environment; nil when it is not set.
    public var variables: (String) -> String?
    /// The bytes of a file that `env_file` names, its path taken from the stack file's directory; nil when it
    /// cannot be read.
    public var readFile: (String) -> [UInt8]?
    /// The absolute path of the directory that relative bind mounts start from; nil refuses them.
    public var directory: String?
    /// Whether the files are a whole stack. False for a part of a stack, whose references to other parts
    /// cannot be checked.
    var isWholeStack = true
    /// Whether variables are filled in; false for values in which `$` has no meaning.
    var fillsVariables = true
    /// True if the caller decides about refusals, which it then gets as errors among the warnings.
    var returnsRefusals = false

    public init(
      variables: @escaping (String) -> String? = { _ in nil },
      readFile: @escaping (String) -> [UInt8]? = { _ in nil }, directory: String? = nil
    ) {
      self.variables = variables
      self.readFile = { readFile(Self.expandingHome($0, variables)) }
      self.directory = directory
    }
  }

  /// One of the files of a stack.
  public struct Source {
    /// The whole file: UTF-8, at most 1 MiB.
    public var bytes: [UInt8]
    /// The file's name in diagnostics.
    public var fileName: String
    public var surroundings: Surroundings
    /// Whether the name of the file's directory may serve as the stack's name.
    public var isInOwnDirectory = true

    public init(bytes: [UInt8], fileName: String, surroundings: Surroundings = Surroundings()) {
      self.bytes = bytes
      self.fileName = fileName
      self.surroundings = surroundings
    }
  }

  /// A stack, and the parts of its files that concern only the operator's machine.
  public struct Contents: Sendable {
    public var stack: Stack
    /// The builds, by service; empty unless they were asked for.
    public var builds: [String: ImageBuild] = [:]
    /// With the builds: the names in each service's `depends_on`.
    public var dependencies: [String: [String]] = [:]
    /// With the builds: the names that Docker Compose may have given the project.
    public var projectNames: [String] = []
    /// Unless builds were asked for: the services that have `build` and no `image`.
    public var unbuiltServices: [String] = []
    /// Unless builds were asked for: the services that have `build` and `image`.
    public var buildableServices: [String] = []
    /// The profiles of each service that is left out because none of them is active.
    public var inactiveServices: [String: [String]] = [:]
    public var insertedValues = InsertedValues()
    /// The keys of the networks that ask for encryption, which only the whole cluster network can have.
    public var encryptedNetworks: [String] = []
    /// The services that Traefik's Docker provider serves only if the cluster has a single node for containers.
    public var servicesHiddenFromTraefik: [String] = []
  }

  /// Reads a stack from one or more files. Each overrides those before it, by Docker's rules: see `Merging`.
  ///
  /// - Parameter stackName: the stack's name, which prefixes the names of volumes and networks. Nil uses the
  ///   files' `name`, or else the name of the first file's directory.
  /// - Returns: the stack, and warnings in the order of files and lines.
  /// - Throws: `StackFileError` with all diagnostics when at least one is an error.
  public static func parse(_ sources: [Source], stackName: String?) throws(StackFileError) -> (
    Stack, [Diagnostic]
  ) {
    let (contents, diagnostics) = try parse(sources, stackName: stackName, readsBuilds: false)
    return (contents.stack, diagnostics)
  }

  /// Parses like `parse(_:stackName:)`, with the services' `build`.
  ///
  /// - Parameter profiles: the active ones. If it is empty, the variable `COMPOSE_PROFILES` names them.
  public static func parse(
    _ sources: [Source], stackName: String?, profiles: [String] = [],
    variables: VariableOptions = VariableOptions(), readsBuilds: Bool
  )
    throws(StackFileError) -> (Contents, [Diagnostic])
  {
    try StackParser(sources, options: variables).parse { root, reading in
      let directory = sources[0].isInOwnDirectory ? sources[0].surroundings.directoryName : ""
      let name = stackName ?? root.value("name")?.quietText ?? directory
      reading.use.stackName = name
      let selection = ProfileSelection(of: root, named: profiles)
      var contents = StackReader(
        stackName: name, reading: reading, readsBuilds: readsBuilds,
        inactiveServices: selection.inactiveServices
      ).read(selection.root)
      contents.inactiveServices = selection.inactiveServices
      return contents
    }
  }

  /// Reads only the `build` of an exported stack's services, so the files' other variables and secrets may be lost.
  ///
  /// - Parameter stack: it supplies the images' names and the builds' secrets.
  public static func parseBuilds(
    _ sources: [Source], of stack: Stack, variables: VariableOptions = VariableOptions()
  ) throws(StackFileError) -> (
    Contents, [Diagnostic]
  ) {
    try StackParser(sources, options: variables).parse { root, reading in
      reading.use.stackName = stack.name
      let services = root.value("services")?.fields() ?? []
      let secrets = SecretDefinitions(root.value("secrets"), storedIn: stack)
      return BuildReader.read(
        services, in: root, of: stack, secrets: secrets, dependencies: DependencyReader(services))
    }
  }

  /// Reads a stack from the text of one file; otherwise like `parse(_:stackName:)`.
  public static func parse(
    text: String, fileName: String, stackName: String?, surroundings: Surroundings = Surroundings()
  ) throws(StackFileError) -> (Stack, [Diagnostic]) {
    try parse(bytes: Array(text.utf8), fileName: fileName, stackName: stackName, surroundings: surroundings)
  }

  /// Reads a stack from the bytes of one file; otherwise like `parse(_:stackName:)`.
  public static func parse(
    bytes: [UInt8], fileName: String, stackName: String?, surroundings: Surroundings = Surroundings()
  ) throws(StackFileError) -> (Stack, [Diagnostic]) {
    try parse([Source(bytes: bytes, fileName: fileName, surroundings: surroundings)], stackName: stackName)
  }
}

extension StackFile.Surroundings {
  /// The last part of the directory's path.
  var directoryName: String { directory?.split(separator: "/").last.map(String.init) ?? "" }

  /// Puts the home directory in place of a leading `~`, as Compose does. `readFile` does so by itself.
  func expandingHome(_ path: String) -> String { Self.expandingHome(path, variables) }

  private static func expandingHome(_ path: String, _ variables: (String) -> String?) -> String {
    guard path == "~" || path.hasPrefix("~/"), let home = variables("HOME"), !home.isEmpty else {
      return path
    }
    return home + path.dropFirst()
  }
}
