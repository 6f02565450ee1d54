import Cluster
import Foundation

/// An active firewall on this machine, and the rules that a node needs in it. Property names are the JSON keys.
struct HostFirewall: Codable, Equatable {
  /// `ufw` or `firewalld`.
  var name: String
  /// Shell commands. Tercet does not run them.
  var rules: [String]

  /// Nil if neither is active.
  ///
  /// - Parameter programs: those that the node manages.
  init?(on machine: LocalPrograms, programs: [LocalPrograms.Found]) {
    func manages(_ program: String) -> Bool {
      programs.contains { $0.program == program && $0.section != nil }
    }

    self.init(
      named: Self.isUFWEnabled(on: machine) ? "ufw" : Self.runsFirewalld(machine) ? "firewalld" : nil,
      hasDocker: manages("Docker"), hasTunnel: manages("Docker") || manages("HAProxy"))
  }

  /// - Parameter others: further ports, such as `5432/tcp`.
  init?(named active: String?, hasDocker: Bool, hasTunnel: Bool, others: [String] = []) {
    let usual =
      ["7443/tcp", "7444/tcp", "7444/udp", "7480/tcp"] + (hasTunnel ? ["\(NetworkSettings().port)/udp"] : [])
    let ports = usual + Set(others).subtracting(usual).sorted()
    let bridge = ClusterNetwork.bridgeDevice
    let tunnel = ClusterNetwork.tunnelDevice
    if active == "ufw" {
      name = "ufw"
      rules = ports.map { "ufw allow \($0)" }
      if hasDocker { rules.append("ufw allow in on \(bridge)") }
      if hasTunnel { rules.append("ufw allow in on \(tunnel)") }
    } else if active == "firewalld" {
      name = "firewalld"
      var options = [ports.map { "--add-port=\($0)" }.joined(separator: " ")]
      // Docker cannot create a bridge that belongs to another zone. Its own accepts all input.
      if hasDocker { options.append("--zone=docker --add-interface=\(bridge)") }
      if hasTunnel { options.append("--zone=trusted --add-interface=\(tunnel)") }
      rules = options.map { "firewall-cmd --permanent \($0)" } + ["firewall-cmd --reload"]
    } else {
      return nil
    }
  }

  var advice: String { advice(for: "this machine") }

  func advice(for machine: String) -> String {
    "\(name) is active on \(machine). Tercet needs these rules:\n\n" + rules.map { "  \($0)\n" }.joined()
      + "\nOn a public interface, limit these ports to the nodes' and operators' addresses."
      + "\nOn a data node, also allow the port of each database and each published port."
  }

  private static func isUFWEnabled(on machine: LocalPrograms) -> Bool {
    let text = (try? String(contentsOfFile: machine.root + "/etc/ufw/ufw.conf", encoding: .utf8)) ?? ""
    return text.split(separator: "\n").contains { line in
      line.lowercased().filter { !$0.isWhitespace && !"\"'".contains($0) } == "enabled=yes"
    }
  }

  /// It is a script, so its interpreter and that one's options come first.
  private static func runsFirewalld(_ machine: LocalPrograms) -> Bool {
    machine.processes.contains { $0.prefix(3).contains { $0.hasSuffix("bin/firewalld") } }
  }
}
