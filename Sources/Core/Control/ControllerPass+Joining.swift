import Cluster

extension ControllerPass {
  /// Up to this number, steps keep their own entries, so that the history has a line for each rollout.
  private static let maximumSeparateSteps = 8

  /// An entry takes time in proportion to all services, so the steps that many services take at once share one.
  ///
  /// Each of these steps is its service's last in a pass, so it may move to the end.
  mutating func joinSteps() {
    let completed = takeMany { intent -> ServiceRevision? in
      guard case .rollout(let service, let revision, .completed) = intent else { return nil }
      return ServiceRevision(service: service, number: revision)
    }
    if !completed.isEmpty { propose(.completeRollouts(completed)) }
    let due = takeMany { intent -> (job: ServiceName, time: Int64)? in
      guard case .job(let job, .advance(let time)) = intent else { return nil }
      return (job, time)
    }
    // All jobs of a pass read the same clock.
    if let time = due.first?.time { propose(.advanceJobs(due.map(\.job), to: time)) }
  }

  /// Removes the steps of one kind and returns them, unless they are few.
  private mutating func takeMany<Step>(_ step: (Intent) -> Step?) -> [Step] {
    let steps = intents.compactMap(step)
    guard steps.count > Self.maximumSeparateSteps else { return [] }
    intents.removeAll { step($0) != nil }
    return steps
  }
}
