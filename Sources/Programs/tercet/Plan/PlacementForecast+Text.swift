import APIDocuments
import Cluster

extension PlacementForecast {
  /// The warnings about volumes and passwords.
  var warnings: [String] { (volumeWarnings ?? []) + (passwordWarnings ?? []) }

  /// Whether every task finds a node and its data, and no zone's loss interrupts anything.
  var isUneventful: Bool {
    refusal == nil && unplaceable.isEmpty && warnings.isEmpty && routeWarnings == nil
      && zoneLoss.allSatisfy { $0.stops.isEmpty && $0.restarts.isEmpty }
  }

  /// The paragraphs that follow a plan's changes.
  func text(_ terminal: Terminal) -> String {
    if let refusal {
      return "\n" + terminal.paint("! The cluster would refuse this: \(refusal)", .red) + "\n"
    }
    let unplaced = unplaceable.map {
      terminal.paint("! No node can take \($0.kind) \($0.name): \($0.reason)", .red)
    }
    let warned = (warnings + (routeWarnings ?? [])).map {
      terminal.paint("! Warning: \($0)".escapingControls, .yellow)
    }
    return [unplaced + warned, zoneLoss.flatMap { $0.lines(terminal) }, sharingAdvice].filter { !$0.isEmpty }
      .map { "\n" + $0.joined(separator: "\n") + "\n" }.joined()
  }

  private var sharingAdvice: [String] {
    guard let shareableVolumes else { return [] }
    return [
      "Volumes that tie services to one node: \(shareableVolumes.joined(separator: ", "))".escapingControls,
      "  With \(SharedVolumeSpecification.remedy), uploads survive the loss of a zone.",
      "  Do not share the files of a database or a search index.",
    ]
  }
}

extension PlacementForecast.ZoneLoss {
  fileprivate func lines(_ terminal: Terminal) -> [String] {
    let effects =
      stops.map { terminal.paint("  \($0.kind) \($0.name) stops: \($0.reason)", .yellow) }
      + restarts.map { "  service \($0) restarts in another zone" }
    return ["If zone \(zone) is lost:" + (effects.isEmpty ? " nothing stops" : "")] + effects
  }
}
