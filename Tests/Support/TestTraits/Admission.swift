/// Runs a few tests at a time, all of one group. Another group follows when this one has no test left.
actor Admission {
  private static let width = 6

  private var group: TimedTrait.Group?
  private var running = 0
  private var waiting: [(group: TimedTrait.Group, start: CheckedContinuation<Void, Never>)] = []

  func run(in group: TimedTrait.Group, _ test: @Sendable () async throws -> Void) async throws {
    await withCheckedContinuation { start in
      waiting.append((group, start))
      admit()
    }
    defer {
      running -= 1
      admit()
    }
    try await test()
  }

  private func admit() {
    if running == 0, !waiting.contains(where: { $0.group == group }) { group = waiting.first?.group }
    while running < Self.width, let next = waiting.firstIndex(where: { $0.group == group }) {
      running += 1
      waiting.remove(at: next).start.resume()
    }
  }
}
