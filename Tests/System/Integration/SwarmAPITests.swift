import Foundation
import Testing

extension ThreeZones {
  @Suite struct SwarmSocket {
    private let host = "--host=unix:///run/tercet/swarm.sock"

    @Test(
      "Traefik 2 and 3 and the Docker CLI read the cluster, and mounted sockets survive a restart of tercetd")
    func traefikAndCLI() async throws {
      try #require(
        FileManager.default.fileExists(atPath: "/opt/tercet-traefik-3"), "run `deploy/install traefik`")
      try await Cluster.whole()
      do {
        for zone in Lab.Zone.data { try await importImage(in: zone) }
        try await deploy(plainHost: "plain")
        for service in ["plain", "legacy", "sticky"] { try await checkRoute(host: service, to: service) }
        for program in try await Lab.bash(in: .a, "type -ap docker | xargs realpath | sort -u").lines {
          try await checkCLI(program)
        }
        try await checkRestart()
      } catch {
        Issue.record(error)
      }
      try await Lab.run("start", "a")
      try await Lab.exec(in: .c, "tercet", "remove", "swarm", "-y")
      try await Cluster.whole()
    }

    /// Both Traefiks serve the page, from the service address unless the service is sticky.
    private func checkRoute(host: String, to service: String) async throws {
      let expected = try await service == "sticky" ? taskAddress(service) : serviceAddress(service)
      for (traefik, provider) in [("traefik2", "docker"), ("traefik3", "swarm")] {
        let address = try await taskAddress(traefik)
        try await eventually("\(traefik) routes \(host)", within: .seconds(40)) {
          try await curl("http://\(address)/", host: host) == "page of swarm_\(service)\n"
        }
        let servers = try await curl(
          "http://\(address):8080/api/http/services/\(service)@\(provider)", host: host)
        #expect(servers.contains("http://\(expected):80"), "\(traefik)")
      }
    }

    private func checkCLI(_ program: String) async throws {
      let container = try #require(try await Container.running("swarm/traefik3", in: .a).first).id
      for (command, expected) in [
        ("service ls", "swarm_plain replicated 1/1"),
        ("service ps swarm_plain", "swarm_plain.1 example/host:1 b Running Running"),
        ("service inspect --pretty swarm_plain", "Env: PAGE=page of {{.Service.Name}}"),
        ("node ls", "a * a Ready Active"),
        ("stack ls", "swarm 6"),
        ("stack ps swarm", "swarm_traefik3.a"),
        ("stack services swarm", "swarm_traefik2 global 1/1"),
        ("network ls", "swarm_inner overlay swarm"),
        ("info", "Swarm: active"),
        ("service scale --detach swarm_plain=1", "swarm_plain scaled to 1"),
        ("service logs swarm_plain >/dev/null 2>&1 && echo read", "read"),
        ("exec --interactive \(container) wc --bytes < <(head --bytes 3000000 /dev/zero)", "3000000"),
      ] {
        let output = try await Lab.bash(in: .a, "\(program) \(host) \(command)").output
        #expect(
          output.split(whereSeparator: \.isWhitespace).joined(separator: " ").contains(expected), "\(command)"
        )
      }
    }

    private func checkRestart() async throws {
      let containers = try await Container.running("swarm/", in: .a)
      try await Lab.run("kill", "a")
      try await Lab.run("start", "a")
      try await deploy(plainHost: "renamed")
      try await checkRoute(host: "renamed", to: "plain")

      #expect(try await Container.running("swarm/", in: .a) == containers)
      let traefik = try #require(containers.first { $0.name.contains("traefik3") })
      let mounts = try await Lab.exec(
        in: .a, "docker", "exec", traefik.id, "grep", "docker.sock", "/proc/mounts")
      #expect(mounts.lines.map { $0.contains(" ro,") } == [true])
    }

    private func serviceAddress(_ service: String) async throws -> String {
      try await address("service inspect --format '{{(index .Endpoint.VirtualIPs 0).Addr}}' swarm_\(service)")
    }

    private func taskAddress(_ service: String) async throws -> String {
      try await address(
        "inspect --type task --format '{{index (index .NetworksAttachments 0).Addresses 0}}' "
          + "$(docker \(host) service ps --quiet --filter desired-state=running swarm_\(service))")
    }

    private func address(_ command: String) async throws -> String {
      String(try await Lab.bash(in: .b, "docker \(host) \(command)").output.prefix { $0 != "/" })
    }

    private func curl(_ url: String, host: String) async throws -> String {
      try await Lab.attempt(
        in: .a, ["curl", "--silent", "--max-time", "5", "--header", "Host: \(host)", url]
      ).output
    }

    private func deploy(plainHost: String) async throws {
      try await Lab.exec(
        in: .c, "env", "PLAIN_HOST=\(plainHost)", "tercet", "deploy", "--stack", "swarm", "--timeout", "90s",
        "\(Lab.repository)/Tests/System/Integration/swarm-api.yml")
    }

    private func importImage(in zone: Lab.Zone) async throws {
      try await Lab.bash(
        in: zone,
        """
        set -e
        root=$(mktemp -d)
        mkdir "$root"/{usr,tmp,run,var}
        ln -s /run "$root/var/run"
        for directory in bin sbin lib lib64; do ln -s "usr/$directory" "$root/$directory"; done
        tar -C "$root" -c . | docker import --change 'ENV PATH=/usr/sbin:/usr/bin' - example/host:1
        rm -rf "$root"
        """)
    }
  }
}
