import ArgumentParser
import Cluster
import DockerEngine
import Logging
import NIOPosix
import NodeNetwork
import SharedMounts
import StandardStreams

/// A step of `tercet machine remove`, which has ended the node's processes. It reads no configuration, because an
/// interrupted cleaning may have deleted the keys. Clients of other releases run it, so its options must stay.
struct Clean: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract: "Removes a stopped node's mounts, containers, addresses, interfaces and packet rules.",
    shouldDisplay: false)

  @Option(help: "The cluster that the node has left.")
  var cluster: String

  @Option(help: "Docker's socket, if the node has run containers.")
  var docker: String?

  @concurrent
  func run() async throws {
    let logger = Logger(label: "tercetd")
    let noIngress = IngressPlan(for: "", in: State(cluster: cluster), mayTake: false)
    warn(await IngressDriver(guardProgram: nil, secret: [0], logger: logger).perform(noIngress))
    // A container that waits for a mount cannot be removed.
    warn(await SharedMountDriver.clean(), leaving: "the mount")
    if let docker {
      let engine = DockerEngine(socket: docker, cluster: cluster, node: "", logger: logger)
      let result = await Task { try await engine.clean() }.result
      try await engine.shutdown()
      if case .failure(let error) = result { throw DaemonFailure(disclosed("\(error)")) }
    }
    // The packet filter isolates the containers, so it goes last.
    warn(await NodeNetwork(group: MultiThreadedEventLoopGroup.singleton, keyFile: "").clean())
  }

  /// A reboot removes these parts too, so their failure does not keep the keys from being deleted.
  private func warn(_ result: ActionResult, leaving rest: String = "the rest of the network setup") {
    switch result {
    case .done, .replaced, .lacksImage: break
    case .partial(let reason), .refused(let reason), .failed(let reason):
      Daemon.output.diagnostic("tercetd: warning: \(disclosed(reason)); a reboot removes \(rest)")
    }
  }

  private func disclosed(_ text: FailureText) -> String { text.disclosed(maskedBy: Redactor([])) }
}
