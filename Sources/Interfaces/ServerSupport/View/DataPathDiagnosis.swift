package import APIDocuments
package import Cluster

/// Names the likely cause of each fault in a node's data path. Faults with a common cause become one.
package struct DataPathDiagnosis {
  private typealias Fault = DataPathStatus.Fault

  private static let bridge = ClusterNetwork.bridgeDevice
  private static let tunnel = ClusterNetwork.tunnelDevice
  private static let firewallCause = "a host firewall probably blocks input from \(bridge)"
  private static let firewallRemedy = "accept that input; with ufw: `ufw allow in on \(bridge)`"

  private let report: DataPathReport
  private let gateways: [String]
  private let port: Int

  /// - Parameters:
  ///   - gateways: the peers whose gateway answers the node itself through the tunnel.
  ///   - port: the tunnel's.
  package init(_ report: DataPathReport, gateways: [String], port: Int) {
    self.report = report
    self.gateways = gateways
    self.port = port
  }

  package var status: DataPathStatus {
    let passed = report.passed.map { step in
      switch step {
      case .name: "name"
      case .service: "service"
      case .database(let name): "database:\(name)"
      case .peer(let name): "peer:\(name)"
      }
    }
    return DataPathStatus(
      passed: passed, faults: [probe, name, service, databases].compactMap(\.self) + peers)
  }

  private func symptom(of step: DataPathStep) -> DataPathReport.Symptom? {
    report.faults.first { $0.step == step }?.symptom
  }

  private var probe: Fault? {
    report.error.map {
      Fault(
        step: .probe, message: "the data path cannot be probed: \($0.encoded)",
        remedy: "run tercetd as root with all capabilities, on a kernel with the veth module")
    }
  }

  /// Neither the resolver nor HAProxy gets a packet.
  private var isInputBlocked: Bool {
    [.dropped, .refused].contains(symptom(of: .name)) && symptom(of: .name) == symptom(of: .service)
  }

  private var name: Fault? {
    guard let symptom = symptom(of: .name) else { return nil }
    if isInputBlocked {
      return Fault(
        step: .name,
        message: "containers resolve no names and reach no service address: \(Self.firewallCause)",
        remedy: Self.firewallRemedy)
    }
    let port = ClusterNetwork.resolverPort
    let (cause, remedy) =
      switch symptom {
      case .dropped, .unanswered:
        (
          "DNS queries get no answer; a host firewall probably drops them, or Unbound hangs",
          "accept UDP ports 53 and \(port) from \(Self.bridge), and check Tercet's unbound process"
        )
      case .refused, .closed:
        (
          "DNS queries are refused; Unbound is not running, or a host firewall rejects them",
          "see the system log for Unbound, and accept UDP ports 53 and \(port) from \(Self.bridge)"
        )
      case .wrongAnswer:
        (
          "DNS queries get a wrong answer; another resolver probably intercepts them",
          "remove other NAT rules for port 53 on \(Self.bridge): see `nft list ruleset`"
        )
      }
    return Fault(step: .name, message: "containers resolve no names: \(cause)", remedy: remedy)
  }

  private var service: Fault? {
    guard let symptom = symptom(of: .service), !isInputBlocked else { return nil }
    let accept = "accept TCP port \(ClusterNetwork.proxyPort) from \(Self.bridge)"
    let (cause, remedy) =
      switch symptom {
      case .dropped: ("connections time out; a host firewall probably drops them", accept)
      case .refused:
        (
          "connections are refused; HAProxy is not running, or a host firewall rejects them",
          "start HAProxy, and \(accept)"
        )
      case .closed:
        (
          "HAProxy accepts connections and closes them; it probably does not see their original destination",
          "restart HAProxy, and compare its version with the tested ones: `tercet doctor`"
        )
      case .wrongAnswer:
        (
          "HAProxy cannot connect to tasks; a host firewall probably blocks output to \(Self.bridge)",
          "accept that output; with ufw: `ufw allow out on \(Self.bridge)`"
        )
      case .unanswered:
        (
          "HAProxy has not answered for 30 s; it hangs, or is at its connection limit",
          "restart HAProxy"
        )
      }
    return Fault(step: .service, message: "containers reach no service address: \(cause)", remedy: remedy)
  }

  /// A database address is a service address too.
  private var databases: Fault? {
    let names = report.faults.compactMap(\.step.database)
    guard !names.isEmpty, symptom(of: .service) == nil else { return nil }
    return Fault(
      step: .database, targets: names,
      message:
        "containers do not reach database \(names.joined(separator: ", ")) although the primary is up: "
        + "a firewall probably blocks its port or the tunnel",
      remedy:
        "allow the database's TCP port and UDP port \(port) from this node to the primary's, input from "
        + "\(Self.tunnel) there, and port 5432 from \(Self.bridge)")
  }

  private var peers: [Fault] {
    let all = report.faults.compactMap(\.step.peer)
    func fault(_ nodes: [String], _ cause: String, _ remedy: String) -> Fault? {
      guard !nodes.isEmpty else { return nil }
      return Fault(
        step: .peer, targets: nodes,
        message: "containers reach no task address on \(nodes.joined(separator: ", ")): \(cause)",
        remedy: remedy)
    }
    return [
      fault(
        all.filter { !gateways.contains($0) }, "no packet passes the tunnel",
        "allow UDP port \(port) between the nodes, and all traffic from \(Self.tunnel) on both"),
      fault(
        all.filter(gateways.contains),
        "the tunnel works, so a forward rule or Docker's raw table probably drops the packets",
        "on both nodes, accept forwarding between \(Self.tunnel) and \(Self.bridge), and look for DROP in "
          + "`iptables -t raw -S`"),
    ].compactMap(\.self)
  }
}
