internal import Cluster
internal import Timing

/// Reads the labels `tercet.before-update` and `tercet.after-update`.
enum UpdateCommandReader {
  /// The update commands, or nil if the service has neither.
  ///
  /// - Parameters:
  ///   - labels: its `deploy.labels`, with their places.
  ///   - timeLimit: reads the label of a job's time limit.
  static func read(
    _ labels: [String: (place: Element, value: String)], isJob: Bool, timeLimit: () -> Duration?
  ) -> UpdateCommands? {
    func command(_ stage: UpdateCommands.Stage) -> [String]? {
      guard let label = labels[stage.label] else { return nil }
      guard !isJob else {
        label.place.error("a job has no updates to run a command around", remedy: "remove the label")
        return nil
      }
      guard let words = ShellWords(label.value)?.words else {
        label.place.error("a quote in the command is not closed")
        return nil
      }
      if let word = words.first(where: { ["&&", "||", "|", ";", ">"].contains($0) }) {
        label.place.refuse(
          "`\(word)` would be passed as an argument: no shell reads the command", remedy: "write `sh -c '…'`")
      }
      // A variable that expands to nothing turns the command off.
      return words.isEmpty ? nil : words
    }
    var commands = UpdateCommands(before: command(.before), after: command(.after))
    guard !commands.stages.isEmpty else { return nil }
    commands.timeLimit = timeLimit() ?? commands.timeLimit
    return commands
  }

  /// A migration must not be left out because its label is on the container.
  static func checkPlace(of service: Service, at labels: Element?) {
    for label in UpdateCommands.Stage.allCases.map(\.label) where service.template.labels[label] != nil {
      labels?.error("`\(label)` has no effect on a container", remedy: "move it to `deploy.labels`")
    }
  }
}
