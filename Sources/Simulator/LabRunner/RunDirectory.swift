import Foundation
import Simulation

/// The files that are kept of a run.
enum RunDirectory {
  /// Returns its path.
  static func write(_ outcome: LabOutcome, of name: String, text: String, on lab: Lab) throws -> String {
    let files = FileManager.default
    try files.createDirectory(atPath: lab.options.output, withIntermediateDirectories: true)
    var number = 1
    while mkdir("\(lab.options.output)/\(name).\(number)", 0o755) != 0, errno == EEXIST { number += 1 }
    let directory = "\(lab.options.output)/\(name).\(number)"
    func save(_ text: String, as file: String) throws {
      try text.write(toFile: "\(directory)/\(file)", atomically: false, encoding: .utf8)
    }
    try save(text, as: name + ".scn")
    let began = Date(timeIntervalSinceNow: -outcome.seconds).formatted(.iso8601)
    let result = outcome.findings.map(\.description) + [outcome.summary, "time zero was at about \(began)"]
    try save(result.joined(separator: "\n") + "\n", as: "result.txt")
    try save(
      outcome.lines.map { $0.text(names: Zone.allCases.map(\.rawValue)) + "\n" }.joined(), as: "events.txt")
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
    try encoder.encode(outcome.history).write(to: URL(filePath: directory + "/clients.json"))
    for zone in Zone.allCases {
      let target = "\(directory)/logs/\(zone)"
      try files.createDirectory(atPath: target, withIntermediateDirectories: true)
      let databases = (try? files.contentsOfDirectory(atPath: lab.layout.path(zone, "postgres"))) ?? []
      // Servers that start in the same second give their logs the same name.
      for (prefix, path) in [("", "log")] + databases.map({ ("\($0)-", "postgres/\($0)/log") }) {
        let source = lab.layout.path(zone, path)
        // A lab that did not start lacks some of them.
        for log in (try? files.contentsOfDirectory(atPath: source)) ?? [] {
          try? files.copyItem(atPath: "\(source)/\(log)", toPath: "\(target)/\(prefix)\(log)")
        }
      }
    }
    let running = Zone.allCases.last { lab.firstProcess(of: $0.rawValue) != nil } ?? .c
    var commands = [["status"], ["ps"], ["log"]]
    if lab.options.isPlone {
      commands += ["backend", "traefik"].map { ["logs", "plone/\($0)", "--tail", "2000"] }
    }
    for command in commands {
      let output: String
      do {
        output = try lab.start(["exec", running.rawValue, "tercet"] + command).wait(seconds: 15)
      } catch {
        output = error.text
      }
      try save(
        output, as: "logs/tercet-\(command.prefix(2).joined(separator: "-").replacing("/", with: "-")).txt")
    }
    return directory
  }
}
