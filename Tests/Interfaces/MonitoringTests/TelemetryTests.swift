import APIClient
import Cluster
import ServerSupport
import Testing

@testable import Monitoring

@Suite struct TelemetryTests {
  private func deploy(password: String, in state: inout State) {
    var template = TaskTemplate(image: "web:1")
    template.environment = [Setting("DB_PASSWORD", password)]
    let stack = Stack(name: "shop", services: [Service(name: "web", template: template)])
    for intent in [Intent.raise(.current), .deploy(stack)] {
      let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: intent)
      _ = state.apply(proposal, at: state.appliedIndex + 1)
    }
  }

  @Test("the secrets of the newest state are masked, with and without a collector", arguments: [true, false])
  func masksNewestSecrets(hasCollector: Bool) {
    var receivers = Receivers()
    if hasCollector { receivers.collector = .init(endpoint: "http://127.0.0.1:4318") }
    let client = OperatorClient.Configuration(
      cluster: "c1", managers: [], authorityPEM: "", certificatePEM: "", keyPEM: "")
    let node = MonitoredNode(name: "a", zone: "a", client: client, directories: [])
    let telemetry = Telemetry(receivers, node: node, registry: MetricsRegistry())
    var state = State(cluster: "c1")
    deploy(password: "hunter2", in: &state)
    let older = state
    telemetry.learnSecrets(of: older)
    #expect(telemetry.redactor.apply(to: "hunter2 swordfish") == "*** swordfish")

    deploy(password: "swordfish", in: &state)
    telemetry.learnSecrets(of: state)
    telemetry.learnSecrets(of: older)
    let failure: FailureText = "it failed: \(quoting: "with swordfish")"
    #expect(telemetry.disclose(failure.encoded) == "it failed: with ***")
  }
}
