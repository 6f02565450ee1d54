import Eventually
import Foundation
import TestTraits
import Testing

/// `tercet secret`, `config` and `cluster` against real daemons.
@Suite("Export and import", .slow, .timed(.clients))
struct ExportTests {
  @Test("another cluster gets the stacks, secrets and configs from an export and its authority")
  func roundTrip() async throws {
    try await withDirectory { directory in
      let stack = "\(directory)/stack.yml"
      let export = "\(directory)/export"
      let authority = "\(directory)/authority"
      let files = [
        "token": "hunter2-token", "large": String(repeating: "x", count: 1 << 20),
        "stack.yml": """
        name: shop
        services:
          web:
            image: web:1
            environment: {DB_PASSWORD: hunter2-password}
            secrets: [token]
            configs: [one, two]
            deploy: {replicas: 0}
        secrets: {token: {external: true}}
        configs: {one: {file: large}, two: {file: large}}
        """,
      ]
      for (name, text) in files {
        try text.write(toFile: "\(directory)/\(name)", atomically: false, encoding: .utf8)
      }

      try await DaemonCluster.run { cluster in
        let created = try await cluster.tercet("secret", "create", "other", "\(directory)/token")
        #expect(created.code == 0, "\(created.errors)")
        let plan = try await cluster.tercet("plan", stack)
        #expect(plan.code == 1 && plan.errors.contains("warning: the external secret token does not exist"))
        let refused = try await cluster.tercet("deploy", stack)
        #expect(
          refused.code == 1 && refused.errors.contains("tercet secret create token"), "\(refused.errors)")
        for command in [
          ["secret", "create", "token", "\(directory)/token"], ["deploy", stack],
          ["cluster", "export", export],
        ] {
          let tool = try await cluster.tercet(command)
          #expect(tool.code == 0, "\(command): \(tool.errors)")
        }
        try FileManager.default.copyItem(atPath: cluster.home("authority"), toPath: authority)
      }
      let text = try String(contentsOfFile: export, encoding: .utf8)
      #expect(!text.contains("hunter2") && text.contains(#""tercetExport":2"#))
      try text.replacing(#/("ciphertext"\s*:\s*")..../#) { "\($0.1)AAAA" }
        .write(toFile: export + ".damaged", atomically: false, encoding: .utf8)

      try await DaemonCluster.run { cluster in
        let foreign = try await cluster.tercet(
          "cluster", "import", export, "--authority", cluster.home("authority"))
        #expect(foreign.code == 1 && foreign.errors.contains("the export is of cluster"), "\(foreign.errors)")
        let damaged = try await cluster.tercet(
          "cluster", "import", export + ".damaged", "--authority", authority)
        #expect(damaged.code == 1 && damaged.errors.contains("damaged"), "\(damaged.errors)")
        let command = ["cluster", "import", export, "--authority", authority]
        let imported = try await cluster.tercet(command)
        #expect(imported.code == 0, "\(imported.errors)")
        #expect(try await cluster.tercet(command).code == 0)
        let plan = try await cluster.tercet("plan", stack)
        #expect(plan.code == 0, "\(plan.output) \(plan.errors)")
        #expect(
          try await cluster.tercet("secret", "create", "other", "\(directory)/token").output.contains(
            "nothing had"))
        let configs = try await cluster.tercet("config", "ls").output
        #expect(configs.contains("shop_two") && configs.contains("1048576") && configs.contains("shop/web"))
        #expect(try await cluster.tercet("secret", "rm", "token").errors.contains("used by shop/web"))
        #expect(try await cluster.tercet("secret", "rm", "other").code == 0)
      }
    }
  }
}
