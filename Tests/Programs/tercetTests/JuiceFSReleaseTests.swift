import Foundation
import ProgramRunner
import TestTraits
import Testing

@testable import tercet

@Suite("JuiceFS from the packages' directory", .timed(.clients))
struct JuiceFSReleaseTests {
  @Test("each machine gets the newest release of its architecture")
  func choice() async throws {
    try await withDirectory { path in
      let source = PackageSource.directory(path, versionsByArchitecture: [:])
      #expect(source.juiceFSRelease(for: "amd64") == nil)
      for name in ["1.4.2-linux-amd64", "1.10.0-linux-amd64", "1.4.2-linux-arm64", "2.0.0-darwin-arm64"] {
        try "".write(toFile: "\(path)/juicefs-\(name).tar.gz", atomically: false, encoding: .utf8)
      }
      #expect(source.juiceFSRelease(for: "amd64")?.version == "1.10.0")
      #expect(source.juiceFSRelease(for: "arm64")?.path == "\(path)/juicefs-1.4.2-linux-arm64.tar.gz")
    }
  }

  @Test("a release replaces only an earlier one, and a wrong archive changes nothing")
  func installation() async throws {
    try await withDirectory { path in
      let directory = "\(path)/bin"
      // The script installs into the test's directory.
      func run(_ script: MachineScript, _ arguments: [String] = [], input: [UInt8] = []) async throws -> Facts
      {
        let text = script.text.replacing("/usr/local/bin", with: directory)
        return Facts(
          try await MachineShell.local.run(
            script, "installing", arguments, input: input, asRoot: false,
            under: ["sh", "-c", "shift 3; " + text]))
      }
      func archive(_ name: String, _ body: String) async throws -> [UInt8] {
        try "#!/bin/sh\n\(body)\n".write(toFile: "\(path)/\(name)", atomically: false, encoding: .utf8)
        return try await Program(["tar", "-czf", "-", "-C", path, name]).run(outputLimit: 1 << 16).output
      }
      #expect(try await run(.needsJuicefs, ["1.4.2"])["needed"] != nil)
      _ = try await run(
        .installJuicefs, input: archive("juicefs", "echo juicefs version 1.4.2+2026-01-01.abc"))
      let wrong = [
        Array("no archive".utf8), try await archive("other", ""), try await archive("juicefs", "exit 1"),
      ]
      for input in wrong {
        await #expect(throws: CommandFailure.self) { try await run(.installJuicefs, input: input) }
      }
      #expect(try FileManager.default.contentsOfDirectory(atPath: directory) == ["juicefs"])
      for (version, isNeeded) in [("1.4.1", false), ("1.4.2", false), ("1.10.0", true)] {
        #expect((try await run(.needsJuicefs, [version])["needed"] != nil) == isNeeded, "\(version)")
      }
    }
  }
}
