import Cluster

extension Controllers {
  /// Moves on each batch that is between two steps.
  mutating func decideBatches(_ input: ControllerInput, _ pass: inout ControllerPass) {
    for batch in input.state.batches {
      if let next = input.state.due(in: batch) {
        pass.propose(.volume(.advanceBatch(batch.id, summary: next.summary)))
      } else {
        // The batch's failure is due once the log has the elapsed time.
        _ = hasExpired(input.state.deadline(of: batch), input, &pass)
      }
    }
  }
}
