// Facts that released logs hold only in words. Their form is part of the stored format.

extension BackupResult {
  /// Of a drill or a volume's backup that has succeeded. Below `FeatureLevel.auditsBackups` only the message has it,
  /// which begins with `backup LABEL`.
  var label: String? {
    outcome.label ?? outcome.message.encoded.split(separator: " ").dropFirst().first.map(String.init)
  }
}

extension BackupOutcome {
  /// The first pass of a volume's backup has no message if the run goes on to its stop.
  package var isIntermediate: Bool { message.isEmpty }
}

extension HistoryRecord {
  /// Nil unless it records `Intent.deploy`.
  package var deployedStack: String? {
    let words = summary.split(separator: " ")
    return words.count > 1 && words[0] == "deploy" ? String(words[1]) : nil
  }

  /// Earlier releases recorded a container's output in a rollout's reason.
  package var summaryWithoutOutput: String {
    summary.hasPrefix("rollout of ") ? ContainerObservation.withoutOutput(summary) : summary
  }
}
