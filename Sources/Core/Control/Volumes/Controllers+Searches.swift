import Cluster
import Timing

extension Controllers {
  /// A healthy node answers within a moment, so only a longer silence is a problem.
  private static let searchPatience = Duration.seconds(10)

  /// Ends the search for each new volume's data once the nodes' answers are clear, and otherwise says what is missing.
  mutating func decideSearches(_ input: ControllerInput, _ pass: inout ControllerPass) {
    for search in input.state.storage.searches {
      guard let volume = input.state.localVolumes[search.source], let index = volume.searchedSince,
        let id = volume.searchProof?.searchID
      else { continue }
      let isOverdue = timers.hasHeld(.volumeSearched(volume: search.source), for: Self.searchPatience, &pass)
      let verdict = search.verdict { node in
        guard let answer = outcome(of: id, on: node, input) else {
          return search.isRepeated && isOverdue ? false : nil
        }
        return answer.verdict == .succeeded
      }
      switch verdict {
      case .anywhere: pass.propose(.volume(.endSearch(source: search.source, since: index, node: nil)))
      case .found(let node):
        pass.propose(.volume(.endSearch(source: search.source, since: index, node: node)))
      case .unanswered where !isOverdue: continue
      case .unanswered, .ambiguous: break
      }
      if let obstacle = search.obstacle(after: verdict) {
        pass.note(.volumeUnlocated, "\(obstacle)", subject: search.source)
      }
    }
  }
}
