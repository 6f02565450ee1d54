import APIClient
import APIDocuments
import ArgumentParser
import Dashboard

struct DashboardCommand: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "dashboard", abstract: "Serves a live, read-only view of the cluster on this machine.",
    discussion: """
      It listens on 127.0.0.1 until Ctrl-C. Anyone on this machine who has the printed URL sees the cluster and its \
      containers' logs.

      Examples:
        tercet dashboard
        tercet dashboard --port 8900
      """)

  @Option(help: "The port; by default any that is free.")
  var port = 0

  @OptionGroup var cluster: ClusterOptions

  func validate() throws {
    guard (0...65_535).contains(port) else {
      throw ValidationError("--port must be from 1 to 65535, not \(port)")
    }
  }

  func run(with client: OperatorClient) async throws {
    let json = cluster.json
    do {
      try await DashboardServer(client: client).run(port: port) { url in
        Terminal.standardOutput.line(
          json ? JSON.text(["url": url]) : "The dashboard is at \(url)\nCtrl-C ends it.")
      }
    } catch {
      throw CommandFailure(
        .error, "cannot serve on 127.0.0.1:\(port): \(error); name another port with --port")
    }
  }
}
