import Foundation
import Repository
import Testing

/// Keeps a second copy of a shared mechanism out of the product. Sources/README.md describes the mechanisms.
@Suite("Shared mechanisms")
struct MechanismTests {
  struct Rule: Sendable, CustomTestStringConvertible {
    let testDescription: String
    /// A line breaks the rule if it contains one of these.
    let marks: [String]
    /// The number of such lines that each file has for a reason.
    let allowed: [String: Int]
  }

  static let rules = [
    Rule(
      testDescription: "wait with waitUntil, waitFor or retry, and repeat with pause",
      marks: ["Task.sleep(", "Thread.sleep(", "usleep(", "nanosleep(", " sleep("],
      allowed: [
        // The mechanisms.
        "Support/Polling.swift": 3, "Support/Deadline.swift": 1, "Support/Pause.swift": 2,
        "DockerEngine/Deadline.swift": 2, "APITransport/Beats.swift": 1,
        // Periods and pauses that throw when they are cancelled.
        "Commands/Top.swift": 1, "Maintain/MaintenanceRun.swift": 1, "Join/Join.swift": 1,
        "Progress/StallDetector.swift": 1, "APIClient/OperatorClient+Streams.swift": 1,
        "OperatorServer/OperatorRoutes+Confirmation.swift": 1,
        "OperatorServer/OperatorRoutes+Streams.swift": 1,
        "Backups/BackupJob.swift": 1, "DockerEngine/DockerEngine+Logs.swift": 1,
        "DockerEngine/DockerEngine+Images.swift": 1, "DockerEngine/DockerEngine+Watch.swift": 3,
        "VolumeStore/Baseline.swift": 1,
        // One such pause, and one on the thread that copies while a volume's writers are frozen.
        "VolumeStore/ConsistentPass.swift": 2,
        // A timer, a period without a task, and a module that the simulator links without `Support`.
        "VarnishCache/Repetition.swift": 1, "PostgresServer/PrimaryGuard.swift": 1,
        "LogStore/LogFile+Opening.swift": 1,
      ]),
    Rule(
      testDescription: "compute a backoff with RetryPolicy",
      marks: ["struct Backoff", "<< min(", "*= 2", " pow(", "* 2, Self.longest", "* 2, longest"], allowed: [:]
    ),
    Rule(
      testDescription: "start a guard with GuardLauncher", marks: ["/setsid"],
      allowed: ["Guards/GuardLauncher.swift": 1]),
    Rule(
      testDescription: "run a program with Program",
      marks: ["import Subprocess", " Process()", "posix_spawn(", "posix_spawnp(", "popen("],
      allowed: [
        "ProgramRunner/Program.swift": 1, "ProgramRunner/Program+Ending.swift": 1,
        "ProgramRunner/Program+Exchange.swift": 1,
        // The command hands its terminal or its open files to these programs.
        "Database/ForegroundProgram.swift": 1, "Transfer/PostgresClient.swift": 1,
        "Maintain/MaintenanceRun.swift": 1,
        // An HTTP request pulls the output of `docker save`.
        "Images/LocalImage.swift": 1, "Images/ImagePush.swift": 1,
      ]),
    Rule(
      testDescription: "read an address with IPAddress", marks: ["inet_pton(", "inet_aton(", "inet_addr("],
      // Certificates do not depend on the core.
      allowed: ["ClusterAuthority/GeneralName+Address.swift": 1]),
    Rule(testDescription: "write a size with SizeText", marks: [") kB", ") MB", ") GB"], allowed: [:]),
  ]

  @Test("each mechanism exists once", arguments: rules)
  func once(rule: Rule) throws {
    let sources = Repository.url("Sources").resolvingSymlinksInPath().path
    var found: [String: Int] = [:]
    for path in try FileManager.default.subpathsOfDirectory(atPath: sources) where path.hasSuffix(".swift") {
      guard !path.hasPrefix("Simulator/"), !path.hasPrefix("Programs/tercet-sim/") else { continue }
      let text = try String(contentsOfFile: "\(sources)/\(path)", encoding: .utf8)
      let marks = rule.marks.filter { strstr(text, $0) != nil }
      guard !marks.isEmpty else { continue }
      let name = path.split(separator: "/").suffix(2).joined(separator: "/")
      for line in text.split(separator: "\n") where !line.drop(while: \.isWhitespace).hasPrefix("//") {
        if marks.contains(where: { line.contains($0) }) { found[name, default: 0] += 1 }
      }
    }
    for name in Set(found.keys).union(rule.allowed.keys).sorted() {
      #expect(found[name] == rule.allowed[name], "\(name): \(rule.testDescription)")
    }
  }
}
