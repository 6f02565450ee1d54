import Cluster
import Timing

extension Controllers {
  /// A healthy node answers within a moment, so only a longer silence is a problem.
  private static let searchPatience = Duration.seconds(10)

  /// Ends the search for each new volume's data once the nodes' answers are clear, and otherwise says what is missing.
  mutating func decideSearches(_ input: ControllerInput, _ pass: inout ControllerPass) {
    let searches = input.state.storage.searches
    guard !searches.isEmpty else { return }
    let steps = reportedSteps(input)
    let results = searches.compactMap { result(of: $0, steps: steps, input, &pass) }
    if !results.isEmpty { pass.propose(.volume(.endSearches(results))) }
  }

  /// The entries whose new services wait a moment for a search of their stack. Placing them first would change the spread
  /// that `plan` has forecast.
  mutating func entriesAwaitingSearches(_ input: ControllerInput, _ pass: inout ControllerPass) -> [UInt64] {
    input.state.localVolumes.values.compactMap { volume in
      guard let index = volume.searchedSince, !isOverdue(searchFor: volume.name, &pass) else { return nil }
      return index
    }
  }

  private mutating func isOverdue(searchFor volume: String, _ pass: inout ControllerPass) -> Bool {
    timers.hasHeld(.volumeSearched(volume: volume), for: Self.searchPatience, &pass)
  }

  /// The reported steps, by node and by ID. The maps are looked up only, never iterated.
  private func reportedSteps(_ input: ControllerInput) -> [String: [String: VolumeStepReport]] {
    var steps: [String: [String: VolumeStepReport]] = [:]
    for node in input.state.nodes.keys {
      let reported = input.report(of: node, within: settings.nodeHeardWithin)?.volumeSteps ?? []
      steps[node] = Dictionary(reported.map { ($0.id, $0) }) { first, _ in first }
    }
    return steps
  }

  /// The search's result, or nil while the search goes on.
  private mutating func result(
    of search: VolumeSearch, steps: [String: [String: VolumeStepReport]], _ input: ControllerInput,
    _ pass: inout ControllerPass
  )
    -> VolumeSearch.Result?
  {
    guard let volume = input.state.localVolumes[search.source], let id = volume.searchProof?.searchID else {
      return nil
    }
    let isOverdue = isOverdue(searchFor: search.source, &pass)
    let verdict = search.verdict { node in
      guard let answer = steps[node]?[id]?.outcome else {
        return search.isRepeated && isOverdue ? .empty : nil
      }
      return VolumeSearch.Answer(reported: answer.verdict)
    }
    switch verdict {
    case .anywhere: return volume.searchResult(nil)
    case .found(let node): return volume.searchResult(node)
    case .unanswered where !isOverdue: return nil
    case .unanswered, .ambiguous:
      if let obstacle = search.obstacle(after: verdict) {
        pass.note(.volumeUnlocated, "\(obstacle)", subject: search.source)
      }
      return nil
    }
  }
}
