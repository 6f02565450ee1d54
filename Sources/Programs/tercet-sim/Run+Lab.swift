import LabRunner
import Simulation
import StandardStreams

extension Run {
  private struct LabFile {
    var path: String
    var entry: LabSeries.Entry
    var obstacles: [Obstacle]
  }

  private func readForLab() throws -> [LabFile] {
    try files.map { path in
      let (scenario, text) = try Scenario.readWithText(path)
      return LabFile(
        path: path, entry: LabSeries.Entry(scenario: scenario, text: text, seed: seed),
        obstacles: scenario.obstaclesOnLab(text: text, isPlone: labArguments.plone))
    }
  }

  func listForLab() throws {
    let files = try readForLab()
    for file in files {
      console.line(
        file.obstacles.first.map { "no   \(file.path):\($0.line): \($0.reason)" } ?? "yes  \(file.path)")
    }
    console.line("\(files.count { $0.obstacles.isEmpty }) of \(files.count) can run on real zones")
  }

  func runOnLab() async throws {
    let files = try readForLab()
    let refusals = files.flatMap { file in
      file.obstacles.map { "\(file.path):\($0.line): error: \($0.reason)" }
    }
    guard refusals.isEmpty else {
      let advice = "Nothing was started. --list shows which files can run on real zones."
      throw Scenario.FileFailure(text: (refusals + [advice]).joined(separator: "\n"))
    }
    let series = LabSeries(
      try labArguments.options(), comparedSeeds: labArguments.compare ? seeds ?? LabSeries.defaultSeeds : nil,
      isVerbose: verbose)
    let entries = files.map(\.entry)
    try await series.play(jobs: jobs ?? 1) { number, _ in number < entries.count ? entries[number] : nil }
  }
}
