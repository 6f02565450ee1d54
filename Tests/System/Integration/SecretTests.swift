import Foundation
import Repository
import Testing

extension ThreeZones {
  @Suite struct Secrets {
    private static let directory = "\(Lab.directory)/vault"
    private static let file = "\(directory)/stack.yml"
    /// Every secret value of this test starts with it.
    private static let marker = "s3cr3t-9f1c"

    @Test("secrets reach containers on tmpfs, roll out, roll back, and are found nowhere else")
    func lifeCycle() async throws {
      try await Self.withStack {
        let facts = try await Self.inContainer(
          "stat -c '%u:%g %a' /run/secrets/token; stat -f -c %T /run/secrets/token; /hello; cat /run/secrets/smtp"
        )
        #expect(facts == ["103:104 440", "tmpfs", "hello", "\(Self.marker)-smtp"])

        try Self.write("token", "\(Self.marker)-two")
        let plan = try await Cluster.tercet("plan", Self.file)
        #expect(plan.status == 2 && plan.output.contains("~ secret vault_token"), "\(plan)")
        try await Lab.exec(in: .c, "tercet", "deploy", Self.file, "--timeout", "60s")
        #expect(try await Self.inContainer("cat /run/secrets/token") == ["\(Self.marker)-two"])

        try Self.write("token", "\(Self.marker)-bad")
        let failed = try await Cluster.tercet("deploy", Self.file, "--timeout", "60s")
        #expect(failed.status == 3, "\(failed)")
        #expect(try await Self.inContainer("cat /run/secrets/token") == ["\(Self.marker)-two"])

        try Self.write("smtp", "\(Self.marker)-new")
        try await Lab.exec(
          in: .c, "tercet", "secret", "create", "smtp", "\(Self.directory)/smtp", "--replace")
        #expect(try await Self.inContainer("cat /run/secrets/smtp") == ["\(Self.marker)-new"])

        var output = "\(plan) \(failed)"
        for command in ["status --json", "log", "ps --json", "secret ls --json"] {
          output += try await Lab.bash(in: .c, "tercet \(command)").output
        }
        for zone in Lab.Zone.allCases {
          output += Lab.log(of: zone) + (try await Lab.exec(in: zone, "ps", "-eww", "-o", "args").output)
          let found = try await Shell.run([
            "/bin/grep", "-rlF", Self.marker, "\(Lab.directory)/\(zone)/tercet",
          ])
          #expect(found.status == 1, "\(found)")
        }
        #expect(!output.contains(Self.marker))
      }
    }

    @Test("a task has its secrets again after its machine has rebooted", .tags(.long))
    func reboot() async throws {
      try await Self.withStack {
        let old = try await Container.running("vault/app", in: .b)
        try await Lab.run("crash", "b")
        try await Lab.run("start", "b")
        try await eventually("a new task runs", within: .seconds(60)) {
          let running = try await Container.running("vault/app", in: .b)
          return running.count == 1 && running != old
        }
        #expect(try await Self.inContainer("cat /run/secrets/token") == ["\(Self.marker)-one"])
      }
      try await Shop.scale(to: 1)
      try await Shop.scale(to: 2)
    }

    private static func withStack(_ body: () async throws -> Void) async throws {
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      try write("token", "\(marker)-one")
      try write("smtp", "\(marker)-smtp")
      try write(
        "stack.yml",
        """
        services:
          app:
            image: example/shop:1
            entrypoint: [busybox, sh, -c, "busybox grep -q bad /run/secrets/token || exec busybox sleep 600; exit 1"]
            user: "0"
            read_only: true
            stop_signal: SIGKILL
            environment: {API_TOKEN: \(marker)-environment}
            secrets: [smtp, {source: token, uid: "103", gid: "104", mode: 0440}]
            configs: [{source: hello, mode: 0555}]
            deploy:
              placement: {constraints: [node.zone == b]}
              update_config: {failure_action: rollback, monitor: 2s}
              rollback_config: {monitor: 1s}
        secrets: {token: {file: token}, smtp: {external: true}}
        configs: {hello: {content: "#!/bin/sh\\necho hello\\n"}}
        """)
      do {
        try await Lab.exec(in: .c, "tercet", "secret", "create", "smtp", "\(directory)/smtp")
        try await Lab.exec(in: .c, "tercet", "deploy", file, "--timeout", "60s")
        try await body()
      } catch {
        Issue.record(error)
      }
      try await Lab.exec(in: .c, "tercet", "remove", "vault", "-y")
      try await Lab.exec(in: .c, "tercet", "secret", "rm", "smtp")
      try await eventually("the node has removed the files", within: .seconds(30)) {
        try await Lab.bash(in: .b, "find /run/tercet -path '*/secrets-*' -type f").lines.isEmpty
      }
      try FileManager.default.removeItem(atPath: directory)
      try await Cluster.whole()
    }

    private static func write(_ name: String, _ text: String) throws {
      try text.write(toFile: "\(directory)/\(name)", atomically: true, encoding: .utf8)
    }

    /// The image has only a few of BusyBox's links.
    private static func inContainer(_ script: String) async throws -> [String] {
      let container = try #require(try await Container.running("vault/app", in: .b).first)
      let applets = "stat() { busybox stat \"$@\"; }; cat() { busybox cat \"$@\"; }; "
      return try await Lab.exec(in: .b, "docker", "exec", container.id, "sh", "-c", applets + script).lines
    }
  }
}
