import APIClient
import APIDocuments
import ArgumentParser
import Cluster

struct Inspect: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "inspect",
    abstract: "Prints a deployed stack or service as a stack file.",
    discussion: """
      A variable such as ${WEB_COMMAND?} stands for each value that `tercet plan` would hide, and for the file of each \
      of the stack's secrets and configs. With those variables set, a plan of a whole stack's output finds no change. \
      It needs a deployer of the stack, or an admin.

      Examples:
        tercet inspect shop
        tercet inspect shop/web --reveal
      """)

  @Argument(
    help: ArgumentHelp("A stack or a service.", valueName: "stack[/service]"),
    completion: .names(.stack, .service))
  var name: String

  @Flag(help: "Print the hidden values, passwords too. The content of secrets and configs is never printed.")
  var reveal = false

  @OptionGroup var cluster: ClusterOptions

  /// The output with `--json`.
  private struct Document: Encodable {
    let stack: String
    /// The service; missing for a whole stack.
    let service: String?
    let file: String
    let variables: [String]
  }

  func run(with client: OperatorClient) async throws {
    try await client.requireMinimumLevel()
    let scope = try StackScope(name, in: await client.status(isCurrent: true))
    guard var stack = try await client.stack(named: scope.stack) else {
      throw CommandFailure(.error, "stack \(scope.stack) has just been removed")
    }
    var notes: [String] = []
    if let name = scope.service {
      guard let service = stack.services.first(where: { $0.name == name }) else {
        throw CommandFailure(
          .error, "\(stack.name)/\(name) is not in the stack's file; see `tercet inspect \(stack.name)`")
      }
      stack = stack.excerpt(with: service)
      notes.append("# This is only one service of its stack. Do not deploy it alone.\n")
    }
    let (text, variables) = try WrittenStack.file(of: stack, reveals: reveal)
    if !variables.names.isEmpty {
      notes.append(
        "# Set every variable before you deploy this file.\n")
    }
    let document = Document(
      stack: stack.name, service: scope.service, file: notes.joined() + text, variables: variables.names)
    Terminal.standardOutput.write(cluster.json ? JSON.text(document) + "\n" : document.file)
  }
}
