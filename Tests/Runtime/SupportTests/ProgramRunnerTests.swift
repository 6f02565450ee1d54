import Foundation
import ProgramRunner
import Support
import Synchronization
import TestTraits
import Testing

@Suite("Running a program", .timed(.servers), .timeLimit(.minutes(2)))
struct ProgramRunnerTests {
  private struct Stop: Error {}

  /// As in tercet and tercetd.
  init() { signal(SIGPIPE, SIG_IGN) }

  private func shell(_ script: String) -> Program { Program(["sh", "-c", script]) }

  private func text(of program: Program) async throws -> String {
    try await program.run(outputLimit: 1 << 20).text
  }

  @Test("input, output, errors and the status arrive, and a signal differs from its exit code")
  func ending() async throws {
    let input = (0..<300_000).map { UInt8(truncatingIfNeeded: $0) }
    let failed = try await shell(#"cat; printf 'a\n\nb' >&2; exit 137"#).run(
      input: input, outputLimit: input.count, errorLimit: 4)
    #expect(failed.output == input && failed.errorLines == ["a", "b"])
    #expect(failed.status == "status 137" && !failed.wasKilled)
    let killed = try await shell("kill -9 $$").run()
    #expect(killed.status == "signal 9" && killed.code == 137)
  }

  @Test("a program may end without reading its input")
  func unreadInput() async throws {
    let input = [UInt8](repeating: 0, count: 1 << 20)
    #expect(try await shell("exit 3").run(input: input).code == 3)
    #expect(try await shell("exit 3").stream(read: { input }).code == 3)
  }

  @Test("a missing program and too much output throw")
  func failures() async {
    await #expect(throws: (any Error).self) { try await Program(["/nonexistent"]).run() }
    await #expect(throws: (any Error).self) { try await shell("echo 1234").run(outputLimit: 4) }
    await #expect(throws: (any Error).self) { try await shell("echo 1234 >&2").run(errorLimit: 4) }
  }

  @Test("unused streams are /dev/null, which a guard can go on writing to")
  func unusedStreams() async throws {
    #expect(
      try await shell("for n in 0 1 2; do [ /proc/$$/fd/$n -ef /dev/null ] || exit 1; done").run().code == 0)
  }

  @Test("a daemon that keeps the output open is neither awaited nor ended")
  func daemon() async throws {
    let process = try #require(pid_t(try await text(of: shell("sleep 100 & printf $!"))))
    defer { kill(process, SIGKILL) }
    #expect(access("/proc/\(process)/cwd", F_OK) == 0)
  }

  @Test("arguments stay text, and the environment is either given or inherited")
  func environment() async throws {
    #expect(try await text(of: Program(["echo", "$(id); *"])) == "$(id); *\n")
    #expect(try await text(of: Program(["/usr/bin/env"], environment: ["A": "b c"])) == "A=b c\n")
    var program = Program(["sh", "-c", "pwd; printenv A PATH"], in: "/usr")
    program.environment["A"] = "b"
    let path = try #require(ProcessInfo.processInfo.environment["PATH"])
    #expect(try await text(of: program) == "/usr\nb\n\(path)\n")
  }

  @Test("in the background it is nicer than this process")
  func background() async throws {
    var program = shell("printf %s $(nice)")
    let own = try #require(Int(try await text(of: program)))
    program.isBackground = true
    #expect(try await text(of: program) == "\(min(own + 10, 19))")
  }

  @Test("it gets its session, its OOM score, no new privileges and, from root, its user")
  func confinement() async throws {
    var program = shell(
      #"cd /proc/$$; [ "$(cut -d' ' -f6 stat)" = $$ ] && cat oom_score_adj && grep NoNew status"#)
    #expect(try await text(of: program) == "")
    program.isDetached = true
    program.outOfMemoryScore = 1_000
    program.forbidsNewPrivileges = true
    #expect(try await text(of: program) == "1000\nNoNewPrivs:\t1\n")
    program.command = ["sh", "-c", "id -u; id -G"]
    program.user = (61_080, 61_081)
    // Others cannot change the user, and then it must not run at all.
    #expect(try await text(of: program) == (geteuid() == 0 ? "61080\n61081\n" : ""))
  }

  @Test(
    "cancellation sends the teardown's signal, and kills a program that ignores it",
    arguments: [
      (Program.Teardown.kill, "exit 5", "signal 9"), (.terminate(grace: .seconds(60)), "exit 5", "status 5"),
      (.terminate(grace: .milliseconds(50)), "", "signal 9"),
      (.interruptGroup(grace: .seconds(60)), "exit 5", "status 6"),
    ])
  func cancellation(teardown: Program.Teardown, onTerminate: String, status: String) async throws {
    let ready = NSTemporaryDirectory() + "/tercet-" + UUID().uuidString
    defer { unlink(ready) }
    var program = shell(
      "trap '\(onTerminate)' TERM; trap 'exit 6' INT; : >'\(ready)'; while :; do sleep 0.05; done")
    program.isDetached = true
    program.teardown = teardown
    let task = Task { [program] in try await program.run() }
    defer { task.cancel() }
    try await waitUntil(every: .milliseconds(10)) { access(ready, F_OK) == 0 }
    task.cancel()
    #expect(try await task.value.status == status)
  }

  @Test("a reader that throws ends the program and its group")
  func throwingReader() async throws {
    var program = shell("sh -c 'echo $$ >&2; exec sleep 100'; true")
    program.isDetached = true
    program.teardown = .interruptGroup(grace: .seconds(1))
    let children = Mutex([String]())
    @Sendable func stop(_ line: String) throws {
      children.withLock { $0.append(line) }
      throw Stop()
    }
    await #expect(throws: Stop.self) { try await program.stream(errorLine: stop) }
    await #expect(throws: Stop.self) { try await program.streamLines(stop) }
    let haveEnded = try await waitUntil(every: .milliseconds(10), within: .seconds(20)) {
      children.withLock { $0.allSatisfy { access("/proc/\($0)/cwd", F_OK) != 0 } }
    }
    #expect(haveEnded)
  }

  @Test("streams pass on every line, and keep the last")
  func lines() async throws {
    let seen = Mutex([String]())
    let both = try await shell(#"printf '1\r2\n\n'; seq 3 7 >&2; printf 8"#).streamLines { line in
      seen.withLock { $0.append(line) }
    }
    #expect(seen.withLock { $0 } == (1...8).map { "\($0)" })
    #expect(both.error == "3\n4\n5\n6\n7\n8")
    let ending = try await shell("seq 5 >&2; echo kept; printf 6 >&2").stream()
    #expect(ending.error == "3\n4\n5\n6" && ending.text == "kept\n")
  }

  @Test("a search takes the first program, and neither a directory nor a relative path")
  func search() {
    #expect(Program.find("env", in: "/nonexistent:/usr/bin", fallback: "/bin") == "/usr/bin/env")
    #expect(Program.find("env", in: "", fallback: "/usr/bin") == "/usr/bin/env")
    #expect(Program.find("bin", in: "/usr") == nil)
    #expect(Program.find("env", in: String(repeating: "../", count: 30) + "usr/bin") == nil)
  }
}
