internal import AsyncHTTPClient
public import Cluster
internal import Foundation
internal import Logging
internal import NIOCore
internal import Support
internal import Synchronization
internal import Timing

extension DockerEngine {
  /// Events often come in bursts.
  private static let debounce = Duration.milliseconds(20)
  /// The engine drops events for a slow reader; a periodic full scan catches up.
  private static let fullScanInterval = Duration.seconds(10)
  private static let reconnection = RetryPolicy<Swift.Duration>(first: .milliseconds(100), limit: .seconds(2))

  /// Reports all containers of the cluster at the start and after each change. An unavailable engine is
  /// reported once for each reason. Runs until the calling task is cancelled.
  ///
  /// - Parameter report: called from one task at a time for each kind of observation.
  public func run(_ report: @escaping @Sendable (Observation) -> Void) async {
    var failures = 0
    var lastReason: String?
    var memoryLimit = MemoryLimitWatch()
    await volumeLedger.publish(to: report)
    while !Task.isCancelled {
      let inventory = Inventory(engine: self, memoryLimit: memoryLimit)
      do {
        try await watch(inventory) { observation in report(observation) }
      } catch {
        if Task.isCancelled { return }
        client.forgetVersion()
        memoryLimit = await inventory.memoryLimit
        memoryLimit.learnAgain()
        engineLogging.withLock { $0 = nil }
        if await inventory.hasReported {
          failures = 0
          lastReason = nil
        }
        let reason = "\(error)"
        if reason != lastReason {
          logger.warning("cannot observe containers", metadata: ["reason": "\(reason)"])
          report(.unavailable(.containers, reason: FailureText(reason)))
          lastReason = reason
        }
      }
      failures += 1
      await pause(for: Self.reconnection.delay(afterFailures: failures))
    }
  }

  /// Follows the engine until its connection ends, which is always an error.
  private func watch(_ inventory: Inventory, _ report: @escaping @Sendable (Observation) -> Void) async throws
  {
    let events = try await client.stream(eventsRequest)
    let (wakes, wake) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    let (failingChecks, noteFailingCheck) = AsyncStream.makeStream(
      of: Void.self, bufferingPolicy: .bufferingNewest(1))
    let (starts, noteStart) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    let (refreshes, noteRefresh) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { [client, socket = client.socket] in
        var splitter = LineSplitter()
        try await client.translated {
          for try await chunk in events {
            for line in splitter.lines(in: chunk.readableBytesView) {
              let event = try? JSONDecoder().decode(EventLine.self, from: Data(line))
              if let event, event.isPassedCheck, await !inventory.isFailing(event.actor.id) { continue }
              await inventory.invalidate(event?.actor.id)
              wake.yield()
            }
          }
        }
        throw DockerError.unavailable(path: socket, reason: "it ended the stream of events")
      }
      group.addTask { [self] in
        // Only an earlier process can have left a container with an image's files.
        var hasSweptImageFiles = false
        while true {
          try await sleep(Self.fullScanInterval)
          await inventory.invalidate(nil)
          wake.yield()
          do {
            try await removeAbandonedOneOffs()
            try await sweepNetworks()
            if !hasSweptImageFiles { try await removeAbandonedImageFiles() }
            hasSweptImageFiles = true
          } catch {
            // Nothing depends on it, and the next sweep retries.
            logger.debug("unused networks and containers stay for now", metadata: ["reason": "\(error)"])
          }
        }
      }
      group.addTask {
        // A task of its own, so that a slow engine does not delay the samples.
        for await _ in failingChecks {
          while await inventory.watchesProgress {
            try await sleep(ProgressWatch.interval)
            if await inventory.sampleProgress() { wake.yield() }
          }
        }
      }
      group.addTask {
        for await _ in starts {
          while await inventory.hasYoungContainers {
            guard await pause(for: .nanoseconds(SocketTable.shortestInterval.nanoseconds)) else { return }
            if await inventory.pollListeners() { wake.yield() }
          }
        }
      }
      group.addTask { [self] in
        // A task of its own, because reading a large volume takes a while.
        for await _ in refreshes { await watchAnonymousVolumes(inventory) }
      }
      group.addTask {
        func refresh() async throws {
          for changed in try await inventory.refreshed() { report(changed) }
          if await inventory.watchesProgress { noteFailingCheck.yield() }
          noteStart.yield()
          noteRefresh.yield()
        }
        try await refresh()
        for await _ in wakes {
          try await sleep(Self.debounce)
          try await refresh()
        }
      }
      defer { group.cancelAll() }
      try await group.next()
    }
  }

  private var eventsRequest: EngineRequest {
    let kinds = [
      "create", "start", "die", "oom", "destroy", "rename", "pause", "unpause", "health_status",
      // Docker 20.10 sends `die` before its list shows the exit.
      "stop",
      // The end of each health check, so that progress is watched from the first one that fails.
      "exec_die",
    ]
    let filter = filters(["type": ["container"], "event": kinds, "label": ["\(Labels.cluster)=\(cluster)"]])
    return EngineRequest(.get, "/events", query: ["filters": filter], what: "follow events")
  }
}
