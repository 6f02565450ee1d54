import APIDocuments
import Cluster

/// The head of `tercet status`: each cause with its effects and the next step, then whether visitors can be served.
///
/// In an outage it begins with what is down, and gives only the first next step.
struct ProblemText {
  let status: ClusterStatus
  let terminal: Terminal
  /// Whether every effect and next step is shown in an outage too.
  var isVerbose = false

  var lines: [String] {
    guard !status.problems.isEmpty || status.problemDetails?.contains(where: \.code.isAdvisory) == true else {
      return [terminal.paint("No problems.", .green)] + (status.visitors?.state == .ready ? [] : visitors)
    }
    // The status must also work before an upgrade, and the first release sends only sentences.
    guard let details = status.problemDetails else {
      return status.problems.map { terminal.paint("! \($0)", .red) }
    }
    let causes = details.indices.filter { details[$0].cause == nil }
    if !isVerbose, let outage = Outage(in: status) { return lines(of: outage, causes: causes, in: details) }
    return causes.flatMap { index in
      group(details[index], effects: details.filter { $0.cause == index }) + nextStep(for: details[index])
    } + visitors
  }

  private func lines(of outage: Outage, causes: [Int], in details: [ProblemDetail]) -> [String] {
    var lines = Self.wrapped(outage.summary, indent: "").map { terminal.paint($0, .red) }
    let others = causes.filter { $0 != outage.firstCause && !outage.isRepetition(details[$0]) }
    for index in causes.filter({ $0 == outage.firstCause }) + others {
      lines += group(
        details[index], effects: details.filter { $0.cause == index && !outage.isRepetition($0) })
      if index == outage.firstCause { lines += nextStep(for: details[index]) }
    }
    return lines
      + (others.isEmpty ? [] : ["`tercet status --verbose` has the next steps for the other problems."])
  }

  /// A message stays on one line, so that it can be searched for and its commands copied.
  private func group(_ cause: ProblemDetail, effects: [ProblemDetail]) -> [String] {
    [terminal.paint("! \(cause.message) [\(cause.code)]", cause.code.isAdvisory ? .yellow : .red)]
      + effects.map { terminal.paint("  - \($0.message) [\($0.code)]", .yellow) }
  }

  private func nextStep(for cause: ProblemDetail) -> [String] {
    Self.wrapped("Next: \(cause.nextStep)", indent: "  ")
  }

  private var visitors: [String] {
    guard let visitors = status.visitors, !status.problems.contains(visitors.summary) else { return [] }
    let colour: Terminal.Colour =
      switch visitors.state {
      case .ready: .green
      case .down: .red
      case .impaired, .unknown, .unrecognized: .yellow
      }
    return Self.wrapped(visitors.summary, indent: "").map { terminal.paint($0, colour) }
  }

  /// Breaks text at spaces into lines of 80 columns, but not within a quoted command.
  private static func wrapped(_ text: String, indent: String) -> [String] {
    var lines: [String] = []
    for word in text.escapingControls.matches(of: #/(?:`[^`]*`|\S)+/#).map(\.output) {
      if let last = lines.last, last.count + 1 + word.count <= 80 {
        lines[lines.count - 1] += " " + word
      } else {
        lines.append(indent + word)
      }
    }
    return lines
  }
}
