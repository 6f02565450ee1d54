import Foundation
import Glibc
import Guards
import Logging
import Support
import TestTraits
import Testing

@Suite("Guard launcher", .timed(.servers))
struct GuardLauncherTests {
  @Test("a guard starts once, in its supervisor's session, and inherits no descriptor or blocked signal")
  func startsAlone() async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "guard-\(UUID())").path
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let script = """
      my $directory = shift;
      mkdir "$directory/started-$$";
      my @open = map { readlink } glob "/proc/self/fd/*";
      open my $status, "<", "/proc/self/status";
      open my $out, ">", "$directory/draft";
      print $out "session of ", getppid(), "\\n", "cwd ", readlink("/proc/self/cwd"), "\\n", "@open\\n", <$status>;
      close $out;
      rename "$directory/draft", "$directory/seen";
      """
    try script.write(toFile: directory + "/script", atomically: false, encoding: .utf8)
    let inheritable = open(directory + "/inheritable", O_CREAT | O_RDWR, 0o600)
    defer { close(inheritable) }
    let launcher = GuardLauncher(
      program: "/usr/bin/perl", command: directory + "/script", directory: directory, risk: "",
      logger: Logger(label: "test"))
    let began = ContinuousClock.now
    await launcher.startUnlessRunning()
    await launcher.startUnlessRunning()
    let allowedStarts = .now - began < .seconds(2) ? 1 : 2
    let seen = try await waitFor(every: .milliseconds(5), within: .seconds(60)) {
      try? String(contentsOfFile: directory + "/seen", encoding: .utf8)
    }
    let lines = try #require(seen).split(separator: "\n")
    #expect(lines[1] == "cwd /")
    #expect(lines[2].hasPrefix("/dev/null /dev/null /dev/null") && !lines[2].contains("inheritable"))
    #expect(lines.contains("SigBlk:\t0000000000000000"))
    #expect(lines.contains { $0.hasPrefix("NSsid:") && $0.hasSuffix("\t" + lines[0].dropFirst(11)) })
    let starts = try FileManager.default.contentsOfDirectory(atPath: directory).count {
      $0.hasPrefix("started-")
    }
    #expect(starts <= allowedStarts)
  }

  @Test("a guard that is killed is started again, and its supervisor ends with one that exits")
  func restarts() async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "guard-\(UUID())").path
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let script = """
      mkdir "$1/first" && kill -KILL $$
      echo $PPID >"$1/draft" && mv "$1/draft" "$1/second"
      """
    try script.write(toFile: directory + "/script", atomically: false, encoding: .utf8)
    await GuardLauncher(
      program: "/bin/sh", command: directory + "/script", directory: directory, risk: "",
      logger: Logger(label: "test")
    ).startUnlessRunning()
    let second = try await waitFor(every: .milliseconds(5), within: .seconds(60)) {
      try? String(contentsOfFile: directory + "/second", encoding: .utf8)
    }
    let supervisor = try #require(second).dropLast()
    let hasEnded = try await waitUntil(every: .milliseconds(5), within: .seconds(60)) {
      access("/proc/\(supervisor)/exe", F_OK) != 0
    }
    #expect(hasEnded)
  }
}
