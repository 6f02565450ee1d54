import APIClient
import APIDocuments
import ArgumentParser
import ClusterAuthority
import Foundation

/// The options of all commands that contact a cluster.
struct ClusterOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "The operator's directory; otherwise TERCET_HOME, otherwise ~/.tercet.", valueName: "directory"))
  var home: String?

  @Option(help: ArgumentHelp("The manager to ask first.", valueName: "name"), completion: .names(.node))
  var manager: String?

  @Flag(help: "Print JSON.")
  var json = false

  /// Prints a command's result: the document with `--json`, otherwise the text.
  func show(_ document: some Encodable, or text: @autoclosure () -> String) {
    Terminal.standardOutput.line(json ? JSON.text(document) : text())
  }

  /// - Throws: `CommandFailure`.
  func client() throws -> OperatorClient {
    let configuration = try OperatorHome.find(home).read()
    if let manager, !configuration.managers.contains(where: { $0.name == manager }) {
      let names = configuration.managers.map(\.name).joined(separator: ", ")
      throw CommandFailure(.error, "there is no manager \(manager); there are \(names)")
    }
    if let warning = OwnKey(configuration)?.warning { StandardError.line("tercet: \(warning)") }
    do throws(ClientError) {
      return try OperatorClient(configuration, beginningWith: manager)
    } catch {
      throw CommandFailure(.error, error.description)
    }
  }
}

/// A command that contacts a cluster.
protocol ClusterCommand: AsyncParsableCommand {
  var cluster: ClusterOptions { get }
  /// The names that the command leaves to the cluster to check. A refusal gets a suggestion for a misspelled one.
  var submittedNames: [(kind: NameKind, name: String?)] { get }

  /// - Throws: `ClientError`, `CommandFailure`.
  func run(with client: OperatorClient) async throws
}

extension ClusterCommand {
  var submittedNames: [(kind: NameKind, name: String?)] { [] }

  @concurrent
  func run() async throws {
    let client = try cluster.client()
    do {
      try await run(with: client)
    } catch let error as ClientError {
      guard let question = await suggestion(after: error, client) else { throw error }
      throw CommandFailure(.error, "\(error); \(question)")
    }
    // Exit at once: closing each connection cleanly would only take time.
    Foundation.exit(0)
  }

  private func suggestion(after error: ClientError, _ client: OperatorClient) async -> String? {
    switch error {
    case .refused, .rejected(.notFound, _), .rejected(.badRequest, _): break
    default: return nil
    }
    // Without the status, the refusal alone is still correct.
    guard !submittedNames.isEmpty, let status = try? await client.status() else { return nil }
    for case (let kind, let name?) in submittedNames {
      let known = kind.names(in: status)
      if !known.contains(name) { return NameKind.question(about: name, among: known) }
    }
    return nil
  }
}

extension CommandFailure {
  /// Returns nil unless the error is one that commands may leave uncaught.
  init?(expected error: any Error) {
    switch error {
    case let failure as CommandFailure: self = failure
    case let error as ClientError: self.init(error)
    case let error as AuthorityError: self.init(.error, error.description)
    default: return nil
    }
  }

  init(_ error: ClientError) {
    if case .noQuorum = error {
      self.init(.noQuorum, error.description)
    } else {
      self.init(.error, error.description)
    }
  }
}
