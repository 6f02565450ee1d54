import Foundation
import Repository
import Testing

extension ThreeZones {
  @Suite struct NetworkSetup {
    @Test(
      "an overlapping range, a kernel without VXLAN and a blocked port are each named with their remedy",
      .tags(.long))
    func diagnostics() async throws {
      // While /run/no-vxlan exists in a zone, its kernel is asked for a device type that it really lacks.
      let directory = FileManager.default.temporaryDirectory.appending(path: "\(UUID())").path
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      defer { try? FileManager.default.removeItem(atPath: directory) }
      let script = """
        #!/bin/bash
        [[ -e /run/no-vxlan && $* == *"type vxlan"* ]] && set -- link add probe type absent
        exec /sbin/ip "$@"
        """
      try #require(
        FileManager.default.createFile(
          atPath: "\(directory)/ip", contents: Data(script.utf8), attributes: [.posixPermissions: 0o755]))

      try await Lab.withSeparateLab(["PATH": "\(directory):\(ProcessInfo.processInfo.environment["PATH"]!)"])
      {
        try await eventually("the nodes are known", within: .seconds(10)) {
          try await Cluster.status().nodes.count == 3
        }
        let refused = try await Cluster.tercet("network", "enable", "--range", "\(Lab.network).0.0/16")
        #expect(refused.status == 1 && refused.errors.contains("overlaps the address of node a"))

        let failed = try await Cluster.tercet("network", "enable", "--range", "172.30.0.0/16")
        #expect(failed.status == 1)
        #expect(
          failed.errors.contains(
            "overlaps this host's 172.30.11.0/24 on docker0; remove that route, or choose"))

        try await Lab.exec(in: .c, "ip", "address", "add", "172.20.0.53/32", "dev", "lo")
        try await Lab.bash(
          in: .a, "rm -f /etc/resolv.conf && echo 'nameserver 172.20.0.53' >/etc/resolv.conf")
        try await Lab.exec(in: .c, "tercet", "network", "enable", "--range", "172.20.0.0/16", "--detach")
        try await awaitProblem(
          "node a: cluster network: the range 172.20.0.0/16 contains 172.20.0.53", "--range")
        try await Lab.bash(in: .a, "echo 'nameserver 127.0.0.1' >/etc/resolv.conf")

        try await Lab.exec(in: .c, "tercet", "network", "enable", "--range", "172.21.0.0/16")
        try await Lab.exec(in: .c, "tercet", "network", "encrypt", "--off")
        try await Lab.exec(in: .b, "touch", "/run/no-vxlan")
        try await Lab.exec(
          in: .b, "nft",
          "table inet site { chain input { type filter hook input priority 0; udp dport 7445 drop; }; }")
        try await Lab.exec(in: .c, "tercet", "network", "enable", "--range", "172.16.0.0/16", "--detach")
        try await awaitProblem("node b: cluster network: the kernel lacks VXLAN", "modprobe -a vxlan")
        try await Lab.exec(in: .b, "rm", "/run/no-vxlan")
        try await awaitProblem("node a: cluster network: no answer over VXLAN from b", "allow UDP port 7445")

        try await Lab.exec(in: .b, "nft", "delete table inet site")
        #expect(try await Lab.exec(in: .c, "tercet", "network", "enable").output.contains("MTU 1450: active"))
        try await Lab.exec(in: .c, "tercet", "network", "disable")
        try await eventually("nothing is left of the network", within: .seconds(10)) {
          let left = try await Lab.bash(
            in: .a, "ip link; nft list tables; iptables -S; pgrep -a unbound; true")
          return !left.output.contains("tercet")
        }
      }
    }

    private func awaitProblem(_ beginning: String, _ remedy: String) async throws {
      try await eventually(beginning, within: .seconds(40)) {
        try await Cluster.status().problems.contains { $0.hasPrefix(beginning) && $0.contains(remedy) }
      }
    }

    @Test("running tasks stay until the operator moves them to the network, and find each other meanwhile")
    func join() async throws {
      try await Lab.withSeparateLab {
        for zone in Lab.Zone.data {
          try await Lab.exec(in: zone, "\(Lab.repository)/deploy/examples/shop/build-image")
        }
        let stack = ProbeStack(name: "old")
        func text(_ version: Int) -> String {
          """
          x-a: &a {placement: {constraints: [node.zone == a]}, update_config: &u {order: start-first, monitor: 1s}}
          services:
            client: {<<: *server, deploy: *a}
            near: {<<: *server, deploy: *a, labels: [version=\(version)]}
            far: {<<: *server, deploy: {placement: {constraints: [node.zone == b]}, update_config: *u}}
          """
        }
        try await stack.deploy(text(1))
        let before = try await stack.client("client", in: .a)
        #expect(
          try await Lab.exec(in: .c, "tercet", "network", "enable").output.contains(
            "run `tercet network join`"))

        try await stack.deploy(text(2))
        let transitional = try await stack.client("near", in: .a)
        #expect(try await before.get("near") == "old_near@a")
        #expect(try await transitional.get("client") == "old_client@a")
        #expect(try await transitional.get("far") == "old_far@b")

        try await Lab.exec(in: .c, "tercet", "network", "join", "--timeout", "90s")
        let after = try await stack.client("client", in: .a)
        #expect(try await after.get("far") == "old_far@b")
        #expect(try await after.resolve("near").first?.hasPrefix("172.16.0.") == true)
        #expect(try await !Cluster.status().problems.contains { $0.contains("network") })
      }
    }
  }
}
