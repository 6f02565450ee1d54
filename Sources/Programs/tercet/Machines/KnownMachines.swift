import APIDocuments
import Foundation
import Support

/// How ssh reaches the nodes that this operator has added: `machines.json` in the operator's directory.
struct KnownMachines: Codable, Equatable {
  struct Login: Codable, Equatable {
    var destination: String
    /// The options, as for `ssh -o`.
    var options: [String]
  }

  /// The logins, by node.
  var nodes: [String: Login] = [:]
  /// The destination at which a cluster is being founded. Only this says that a cluster there is the operator's own.
  var founding: String?

  /// - Throws: `CommandFailure`.
  static func read(in home: OperatorHome) throws -> KnownMachines {
    let file = home.path + "/machines.json"
    guard let data = FileManager.default.contents(atPath: file) else { return KnownMachines() }
    guard let known = try? JSONDecoder().decode(Self.self, from: data) else {
      throw CommandFailure(.error, "\(file) cannot be read; correct or delete it")
    }
    return known
  }

  /// - Throws: `CommandFailure`.
  func save(in home: OperatorHome) throws {
    let file = home.path + "/machines.json"
    do throws(AtomicFile.Failure) {
      try AtomicFile(file, draft: .perProcess).write(Array(JSON.text(self).utf8), mode: 0o600)
    } catch {
      throw CommandFailure(.error, "cannot write \(file): \(error)")
    }
  }

  /// A node that was not added from here is reached at its address. A private one may lead to another machine.
  ///
  /// - Parameter options: they take precedence over the recorded ones.
  /// - Throws: `CommandFailure`, also if the machine is not that node.
  func connect(to node: String, at address: String, of cluster: String, user: String, options: [String])
    async throws -> (shell: MachineShell, survey: MachineSurvey)
  {
    let shell = try await shell(to: node, at: address, user: user, options: options)
    let survey = try await MachineSurvey.take(on: shell, toward: nil)
    guard survey.facts["cluster"] == cluster, survey.facts["node"] == node else {
      throw CommandFailure(
        .error,
        "\(shell.name) is not node \(node) of this cluster; correct machines.json in the operator's directory"
      )
    }
    return (shell, survey)
  }

  private func shell(to node: String, at address: String, user: String, options: [String]) async throws
    -> MachineShell
  {
    if geteuid() == 0, LocalAddress.isOwn(address), !address.hasPrefix("127.") { return .local }
    let login = nodes[node] ?? Login(destination: "\(user)@\(address)", options: [])
    return try await .connect(to: login.destination, options: options + login.options)
  }
}
