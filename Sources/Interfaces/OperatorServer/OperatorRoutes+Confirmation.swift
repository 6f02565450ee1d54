import APIDocuments
import Cluster
import Manager
import Raft
import ServerSupport

// A partitioned manager still trusts its leader for a while, and after the partition heals it hears from a
// leader before it has applied the entries that it missed. Only a read barrier detects both cases.

extension OperatorRoutes {
  /// The view after a read barrier. If no quorum confirms it soon, it is returned all the same, marked stale.
  func confirmedReader(for context: OperatorContext? = nil) async -> ViewReader {
    let grant = context?.caller?.grant
    let before = await gateway.view()
    let isIsolated =
      before.leadership.leader == nil && before.unconfirmedFor.milliseconds > ViewAge.toleratedMilliseconds
    if isIsolated { return ViewReader(before, lacksQuorum: true, grant: grant) }
    let isConfirmed = await passesBarrierInTime()
    return ViewReader(await gateway.view(), lacksQuorum: !isConfirmed, grant: grant)
  }

  /// A barrier cannot be cancelled, so a task group would wait for it. One that is abandoned here ends with the
  /// manager's own request timeout.
  private func passesBarrierInTime() async -> Bool {
    let (results, continuation) = AsyncStream<Bool>.makeStream()
    Task { [gateway] in
      // Every failure means the same here: not confirmed.
      continuation.yield((try? await gateway.barrier()) != nil)
    }
    let timer = Task { [timeout = configuration.confirmationTimeout] in
      try await Task.sleep(for: timeout)
      continuation.yield(false)
    }
    defer { timer.cancel() }
    return await results.first { _ in true } ?? false
  }
}
