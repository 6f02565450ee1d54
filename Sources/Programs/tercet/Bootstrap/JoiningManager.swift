import APIClient
import APIDocuments
import Cluster
import ClusterAuthority
import Foundation

/// Writes the directory of a manager that joins an existing cluster.
struct JoiningManager {
  let id: UInt64
  let manager: ManagerArgument
  let others: [(id: UInt64, manager: ManagerArgument)]
  let cluster: String
  let dataDirectory: String
  let path: String

  var member: ManagerMember {
    ManagerMember(
      id: id, name: manager.name, zone: manager.zone, address: manager.address,
      peersPort: DaemonConfigurationText.peersPort, operatorsPort: DaemonConfigurationText.operatorsPort)
  }

  /// - Parameter authority: the directory with the authority's certificate and key.
  /// - Throws: `CommandFailure`.
  func write(authority directory: String) throws {
    guard !FileManager.default.fileExists(atPath: path) else {
      throw CommandFailure(
        .error, "\(path) exists and is not overwritten; name another directory with --output")
    }
    let authority = try Authority.read(from: directory, of: cluster)
    do {
      let known = (others + [(id, manager)]).sorted { $0.id < $1.id }
      var configuration = DaemonConfigurationText(
        cluster: cluster, manager: manager, managers: known.map(\.manager), dataDirectory: dataDirectory)
      configuration.ids = known.map(\.id)
      configuration.isJoining = true
      try ClusterDirectory.writeCertificates(of: manager, id: id, from: authority, to: path)
      try ClusterDirectory.write(configuration.text, to: "\(path)/tercetd.yaml")
    } catch let error as AuthorityError {
      throw CommandFailure(.error, error.description)
    } catch {
      throw CommandFailure(.error, "\(path) cannot be made: \(error.localizedDescription)")
    }
  }

  /// Submits the intent, and prints the remaining manual steps.
  func submit(_ intent: OperatorIntent, with client: OperatorClient, cluster options: ClusterOptions)
    async throws
  {
    let reply: IntentReply
    do {
      reply = try await client.submit(intent)
    } catch {
      // Leave no certificate behind for an ID that the cluster refused.
      if case .refused = error { try? FileManager.default.removeItem(atPath: path) }
      throw error
    }
    Terminal.standardOutput.line(
      options.json
        ? JSON.text(reply)
        : """
        \(manager.name) may join as manager \(id). On \(manager.address):
          stop tercetd, and move /etc/tercet and the old data directory \(dataDirectory) away if they exist;
          copy \(path)/ to /etc/tercet/, and copy the managed programs' sections from the old tercetd.yaml;
          start tercetd.
        `tercet manager ls` shows its progress.
        If some managers are not upgraded yet, leave out postgres.pem and postgres.key until they are: older managers
        refuse replication with that certificate.
        """)
  }
}
