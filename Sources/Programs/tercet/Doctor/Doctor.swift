import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation
import Support

struct Doctor: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "doctor",
    abstract:
      "Checks the machines: ports, encryption, MTU, clocks, disks, versions, programs, certificates and settings.",
    discussion: """
      Each node measures itself and its paths to the others, and this machine tries the published ports. Every \
      finding comes with a remedy. A tunnel gets 10 s to come up. Exit code 1 if there is an error; warnings leave \
      it 0.
      """)

  @OptionGroup var cluster: ClusterOptions

  func run(with client: OperatorClient) async throws {
    // Even without a status, the nodes may report why they cannot reach each other.
    let status = try await Self.settledStatus(client)
    var checkup = Checkup(status: status, clientVersion: Release.version, now: Self.now)
    async let lastExport = client.lastExport()
    await withTaskGroup(of: Answer.self) { group in
      for node in client.nodes { group.addTask { await Self.ask(node, client) } }
      for await answer in group {
        switch answer {
        case .sample(let sample): checkup.samples.append(sample)
        case .failure(let node, let failure): checkup.failures[node] = failure
        }
      }
    }
    checkup.publishedPorts = await PublishedPortProbe.run(
      client, stacks: status?.stacks ?? [], answering: checkup.nodes.map(\.node))
    checkup.lastExport = await lastExport
    let findings = checkup.findings
    cluster.show(["findings": findings], or: Self.text(findings))
    if findings.contains(where: { $0.level == .error }) { throw CommandFailure(.error, nil) }
  }

  /// Gives a new tunnel time to come up: WireGuard repeats an unanswered handshake after 5 s.
  private static func settledStatus(_ client: OperatorClient) async throws -> ClusterStatus? {
    var status: ClusterStatus?
    _ = try await waitUntil(every: .milliseconds(500), within: .seconds(10)) {
      status = (try? await client.status()) ?? status
      guard let status, status.isCurrent, let network = status.network else { return true }
      let ready = status.nodes.filter { $0.health == .ready }.map(\.name)
      let ends = network.nodes.filter { ready.contains($0.name) }
      let names = Set(ends.map(\.name))
      return ends.allSatisfy { names.isSubset(of: $0.reaches + [$0.name]) }
    }
    return status
  }

  private enum Answer: Sendable {
    case sample(Checkup.Sample)
    case failure(node: String, NodeFailure)
  }

  private static func ask(_ node: NodeEndpoint, _ client: OperatorClient) async -> Answer {
    do {
      let sample = try await sample(node, client)
      return .sample(sample)
    } catch {
      return .failure(node: node.name, error as? NodeFailure ?? NodeFailure("\(error)"))
    }
  }

  private static var now: Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }

  private static func sample(_ node: NodeEndpoint, _ client: OperatorClient) async throws -> Checkup.Sample {
    let inspection = try await client.inspect(node, probes: true, programs: true)
    // A second, quick request on the open connection reads the clock.
    let sent = now
    let clock = try await client.inspect(node, probes: false).clockMilliseconds
    let half = (now - sent) / 2
    return .init(inspection: inspection, clockOffset: clock - sent - half, uncertainty: half)
  }

  private static func text(_ findings: [Checkup.Finding]) -> String {
    let terminal = Terminal.standardOutput
    return findings.map { finding in
      let level = finding.level.rawValue.padding(toLength: 8, withPad: " ", startingAt: 0)
      let check = finding.check.rawValue.padding(toLength: 13, withPad: " ", startingAt: 0)
      let line =
        terminal.paint(level, finding.level == .ok ? .green : .red) + check + finding.message.escapingControls
      return line + (finding.remedy.map { "\n" + String(repeating: " ", count: 21) + "remedy: \($0)" } ?? "")
    }.joined(separator: "\n")
  }
}
