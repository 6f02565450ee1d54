import Cluster
import NIOCore
import Support

/// HAProxy's master process, which replaces its worker on a reload (management guide, "Master CLI").
struct Master: Sendable {
  let socket: RuntimeSocket

  /// The output of `show proc`.
  struct Processes: Hashable {
    /// The reloads since the master was started.
    var reloads = 0
    /// The failed reloads in a row, up to now.
    var failedReloads = 0
    var oldWorkers: [Int] = []
  }

  /// Starts a new worker with the file's configuration and waits for it.
  ///
  /// Before HAProxy 2.7 the response to `reload` has no result, so the master's counters are polled.
  ///
  /// - Parameter extraMilliseconds: is the time that the reload may take beyond that of any other answer.
  func reload(extraMilliseconds: Int = 0) async throws(LoadBalancerError) {
    let before = try await processesWhenReady()
    let limit = socket.timeoutMilliseconds + extraMilliseconds
    _ = try await RuntimeSocket(path: socket.path, timeoutMilliseconds: limit, group: socket.group).ask(
      "reload")
    // The wait runs in a task of its own, because the reload goes on when the caller is cancelled.
    let waiting = Task {
      try await waitFor(every: .milliseconds(10), within: .milliseconds(limit)) {
        () -> Processes? in
        // The master re-executes itself and is briefly unavailable.
        guard let now = try? await processes() else { return nil }
        return now.failedReloads > before.failedReloads || now.reloads > before.reloads ? now : nil
      }
    }
    guard let after = try? await waiting.value else {
      throw .timedOut(socket: socket.path, milliseconds: limit)
    }
    if after.failedReloads > before.failedReloads { throw .reloadFailed(socket: socket.path) }
  }

  /// The workers that were replaced and still have sessions, with the servers of those sessions.
  func oldWorkers() async throws(LoadBalancerError) -> [(worker: Worker, busy: [StatisticsRow])] {
    var result: [(Worker, [StatisticsRow])] = []
    for process in try await processesWhenReady().oldWorkers {
      let worker = Worker(socket: socket, process: process)
      do throws(LoadBalancerError) {
        result.append((worker, try await worker.servers().filter(\.isBusy)))
      } catch {
        guard try await exits(worker) else { throw error }
      }
    }
    return result
  }

  /// Whether an old worker that did not answer is gone within a second. One that exits stays listed until the
  /// master has reaped it.
  func exits(_ worker: Worker) async throws(LoadBalancerError) -> Bool {
    do {
      return try await waitUntil(every: .milliseconds(10), within: .seconds(1)) {
        try await !processesWhenReady().oldWorkers.contains { $0 == worker.process }
      }
    } catch let error as LoadBalancerError {
      throw error
    } catch {
      return false
    }
  }

  /// After a start or reload the master executes itself again, and refuses connections while its worker already serves.
  private func processesWhenReady() async throws(LoadBalancerError) -> Processes {
    let ready = try? await waitFor(every: .milliseconds(20), within: .seconds(1)) { try? await processes() }
    if let ready { return ready }
    return try await processes()
  }

  func processes() async throws(LoadBalancerError) -> Processes {
    let answer = try await socket.ask("show proc")
    guard let processes = Processes(answer) else { throw .unexpectedAnswer(socket: socket.path, answer) }
    return processes
  }
}

extension Master.Processes {
  /// Reads a table of lines such as
  ///
  ///     29402   master   1 [failed: 0]   0d00h00m03s   2.6.12
  ///     # old workers
  ///     29430   worker   1               0d00h00m03s   2.6.12
  init?(_ table: String) {
    var hasMaster = false
    var areOld = false
    for line in table.split(separator: "\n") {
      if line.hasPrefix("#") { areOld = line.hasPrefix("# old workers") }
      let words = line.split(whereSeparator: { " []".contains($0) })
      guard words.count > 2, let process = Int(words[0]) else { continue }
      if words[1] == "master" {
        hasMaster = true
        reloads = Int(words[2]) ?? 0
        failedReloads = words.count > 4 && words[3] == "failed:" ? Int(words[4]) ?? 0 : 0
      } else if areOld {
        oldWorkers.append(process)
      }
    }
    if !hasMaster { return nil }
  }
}

extension Balancing {
  /// The master reads every backend and certificate at a reload. A certificate takes it about 4 ms, and a busy machine
  /// several times as long.
  var extraReloadMilliseconds: Int {
    20 * (certificates.count + frontends.count + (routing?.services.count ?? 0))
  }
}
