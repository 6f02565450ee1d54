import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation

struct RunCommand: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "run",
    abstract: "Runs a command in a new container with a service's image, secrets and networks.",
    usage: "tercet run [<options>] <stack/service> [--] [<command> [<argument> ...]]",
    discussion: """
      Options go before the service. The container gets no traffic, and is removed when the command or this \
      client ends. On a terminal, -i and -t are implied. The exit code is the command's.

      Examples:
        tercet run shop/web -- sh
        tercet run shop/web -- ./migrate --verbose
        tercet run -i --entrypoint sh shop/web < script.sh
      """)

  @Flag(name: .shortAndLong, help: "Pass standard input to the command.")
  var interactive = false

  @Flag(name: .shortAndLong, help: "Give the command a terminal.")
  var tty = false

  @Flag(name: [.customShort("T"), .long], help: "Do not imply -i and -t on a terminal.")
  var noTty = false

  @OptionGroup var process: ProcessOptions

  @Option(help: ArgumentHelp("Replace the entrypoint; an empty text clears it.", valueName: "program"))
  var entrypoint: String?

  @Option(help: ArgumentHelp("Run on this node.", valueName: "name"), completion: .names(.node))
  var node: String?

  @OptionGroup var cluster: ClusterOptions

  @Argument(
    parsing: .captureForPassthrough,
    help: ArgumentHelp(
      "The service, then the command; by default its own.", valueName: "stack/service command"),
    completion: .leadingService)
  var words: [String] = []

  var command: [String] { Array(words.dropFirst(words.dropFirst().first == "--" ? 2 : 1)) }

  func validate() throws {
    // The parser passes these through too.
    if ["--help", "-h"].contains(words.first) { throw CleanExit.helpRequest(self) }
    if let word = words.first, word.hasPrefix("-") { throw ValidationError("Unknown option '\(word)'") }
    guard words.first.flatMap({ ServiceArgument(argument: $0) }) != nil else {
      throw ValidationError("write STACK/SERVICE and a command, such as: tercet run shop/web -- sh")
    }
    // After `--`, an option is for the entrypoint.
    if words.count > 1, words[1] != "--", words[1].hasPrefix("-") {
      throw ValidationError("put \(words[1]) before the service, or after --")
    }
    if tty, noTty { throw ValidationError("-t and -T exclude each other") }
    if cluster.json { throw ValidationError("run prints the command's own output, so it has no --json") }
  }

  func run(with client: OperatorClient) async throws {
    guard let service = try await ServiceArgument(argument: words[0])?.name(in: client) else {
      preconditionFailure("`validate` has checked the name")
    }
    guard !(tty && interactive) || isatty(STDIN_FILENO) == 1 else {
      throw CommandFailure(.error, "standard input is not a terminal; leave out -t")
    }
    let reply = try await client.addOneOff(of: service, on: node)
    let isOnTerminal = !noTty && isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1
    var request = process.request(for: command, in: reply.task)
    request.hasInput = interactive || isOnTerminal
    request.hasTerminal = tty || isOnTerminal
    request.entrypoint = entrypoint
    do {
      let session = ExecSession(
        client: client, manager: try client.manager(on: reply.node), request: request, isOneOff: true)
      Foundation.exit(Int32(truncatingIfNeeded: try await session.run()))
    } catch {
      throw CommandFailure(.error, "\(service) on node \(reply.node): \(error)")
    }
  }
}
