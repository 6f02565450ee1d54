import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation

struct Exec: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "exec",
    abstract: "Runs a command in a container of a service, on whichever node it is.",
    usage: "tercet exec [<options>] <stack/service[.slot]> <command> [<argument> ...]",
    discussion: """
      Options go before the service. Without a slot it takes the first running task. The exit code is the command's.

      Examples:
        tercet exec -it shop/web sh
        tercet exec shop/web.2 env
        tercet exec -i shop/web tar -x -C /data < files.tar
      """)

  @Flag(name: .shortAndLong, help: "Pass standard input to the command.")
  var interactive = false

  @Flag(name: .shortAndLong, help: "Give the command a terminal.")
  var tty = false

  @OptionGroup var process: ProcessOptions

  @Option(help: ArgumentHelp("Take a task on this node.", valueName: "name"), completion: .names(.node))
  var node: String?

  @OptionGroup var cluster: ClusterOptions

  @Argument(
    parsing: .captureForPassthrough,
    help: ArgumentHelp("The service or task, then the command.", valueName: "stack/service command"),
    completion: .leadingService)
  var words: [String] = []

  var command: [String] { Array(words.dropFirst(words.dropFirst().first == "--" ? 2 : 1)) }

  func validate() throws {
    // The parser passes these through too.
    if ["--help", "-h"].contains(words.first) { throw CleanExit.helpRequest(self) }
    if let word = words.first, word.hasPrefix("-") { throw ValidationError("Unknown option '\(word)'") }
    guard words.first.flatMap({ ServiceArgument(argument: $0) }) != nil, !command.isEmpty else {
      throw ValidationError("write STACK/SERVICE and a command, such as: tercet exec -it shop/web sh")
    }
    if command[0].hasPrefix("-") { throw ValidationError("put \(command[0]) before the service") }
    if cluster.json { throw ValidationError("exec prints the command's own output, so it has no --json") }
  }

  func run(with client: OperatorClient) async throws {
    guard !(tty && interactive) || isatty(STDIN_FILENO) == 1 else {
      throw CommandFailure(.error, "standard input is not a terminal; leave out -t")
    }
    guard let target = try await ServiceArgument(argument: words[0])?.name(in: client) else {
      preconditionFailure("`validate` has checked the name")
    }
    let services = try await client.services().services
    let task = try Self.task(target.description, on: node, among: services)
    var request = process.request(for: command, in: task.id)
    request.hasInput = interactive
    request.hasTerminal = tty
    do {
      let session = ExecSession(client: client, manager: try client.manager(on: task.node), request: request)
      Foundation.exit(Int32(truncatingIfNeeded: try await session.run()))
    } catch {
      throw CommandFailure(.error, "\(task.service).\(task.slot) on node \(task.node): \(error)")
    }
  }

  /// The running task to use: a healthy one of the current revision if there is any.
  ///
  /// - Parameter target: `stack/service` or, as `tercet ps` shows tasks, `stack/service.slot`.
  static func task(_ target: String, on node: String?, among services: [ServiceStatus]) throws -> TaskStatus {
    let tasks =
      services.first { $0.name == target }?.tasks
      ?? services.flatMap(\.tasks).filter { "\($0.service).\($0.slot)" == target }
    guard !tasks.isEmpty || services.contains(where: { $0.name == target }) else {
      throw NameKind.service.failure(for: target, among: services.map(\.name))
    }
    let running = [TaskStatus.Phase.serving, .healthy, .starting, .unhealthy].flatMap { phase in
      tasks.filter { $0.phase == phase && node ?? $0.node == $0.node }
    }
    guard let task = running.first(where: \.desired) ?? running.first else {
      let place = node.map { " on node \($0)" } ?? ""
      throw CommandFailure(.error, "\(target) has no running task\(place); see `tercet ps`")
    }
    return task
  }
}

/// The options that `exec` and `run` have for the process in the container.
struct ProcessOptions: ParsableArguments {
  @Option(name: .shortAndLong, help: ArgumentHelp("Run as this user.", valueName: "user[:group]"))
  var user: String?

  @Option(name: .shortAndLong, help: ArgumentHelp("The working directory.", valueName: "directory"))
  var workdir: String?

  @Option(
    name: .shortAndLong,
    help: ArgumentHelp("Set a variable; a name alone passes your own value.", valueName: "name[=value]"))
  var env: [String] = []

  func request(for command: [String], in task: String) -> ExecRequest {
    var request = ExecRequest(task: task, command: command)
    request.user = user
    request.workingDirectory = workdir
    request.environment = env.compactMap { text in
      text.contains("=") ? text : ProcessInfo.processInfo.environment[text].map { "\(text)=\($0)" }
    }
    return request
  }
}
