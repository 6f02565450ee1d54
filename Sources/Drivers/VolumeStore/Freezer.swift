internal import Cluster
internal import Foundation
internal import ProgramRunner
internal import Support
internal import Synchronization

/// Freezes containers' processes for a moment with the kernel's cgroup freezer.
///
/// `docker pause` marks a container unhealthy. Freezing the container's own cgroup fails its health checks too, because
/// runc starts no command in a frozen container. So the processes are moved into a frozen cgroup *below* the container's.
/// The container stays running for Docker, and a check that starts meanwhile only waits for its answer. The new cgroup has
/// no controllers, so the container's limits and counters stay in force. Docker delegates the container's cgroup with both
/// of its cgroup drivers.
///
/// A shell does the work and keeps the time, so the processes thaw even if tercetd dies or hangs.
package struct Freezer: Sendable {
  private static let prefix = "tercet-freeze-"
  private static let noteName = "frozen"
  /// The arguments are the limit in microseconds, and the cgroups. A limit of 0 only thaws. In cgroup v2, a process of
  /// another PID namespace is listed as 0, and writing that would move the shell itself.
  private static let script = #"""
    trap '' HUP INT TERM PIPE
    limit=$1 began=${EPOCHREALTIME/./}
    shift
    state() { if [[ -e $1/cgroup.freeze ]]; then echo $2 >"$1/cgroup.freeze"; else echo $3 >"$1/freezer.state"; fi; }
    move() {
      for _ in 1 2 3 4 5; do
        mapfile -t processes <"$1/cgroup.procs" && ((${#processes[@]})) || break
        for process in "${processes[@]}"; do ((process)) && echo $process >"$2/cgroup.procs"; done
      done
    }
    if ((limit)); then
      for group; do [[ -d $group ]] || mkdir "$group"; done
      began=${EPOCHREALTIME/./}
      for group; do state "$group" 1 FROZEN && [[ ${group##*/} == \#(prefix)* ]] && move "${group%/*}" "$group"; done
      left=$((limit - ${EPOCHREALTIME/./} + began))
      ((left = left > limit ? limit : left < 1 ? 1 : left))
      echo $left
      printf -v seconds %d.%06d $((left / 1000000)) $((left % 1000000))
      read -r -t $seconds
    fi
    for group; do state "$group" 0 THAWED; done
    echo $((${EPOCHREALTIME/./} - began))
    for group; do
      [[ ${group##*/} == \#(prefix)* ]] || continue
      for _ in {1..20}; do
        move "$group" "${group%/*}"
        [[ -d $group ]] && ! rmdir "$group" || break
        sleep 0.05
      done
    done
    """#

  /// The directories of the cgroups to freeze: the new ones, and those that the containers have created themselves.
  let groups: [String]

  /// The initializer blocks.
  ///
  /// - Parameter containers: the directories of the containers' cgroups, in the hierarchy that has the freezer.
  package init(containers: [String], token: String) {
    groups = containers.flatMap { container in
      let names = (try? FileManager.default.contentsOfDirectory(atPath: container)) ?? []
      // A cgroup that its container has frozen must stay frozen.
      let inner = names.filter { !$0.hasPrefix(Self.prefix) }.map { "\(container)/\($0)" }.filter {
        contents(of: $0 + "/cgroup.freeze") == "0\n" || contents(of: $0 + "/freezer.self_freezing") == "0\n"
      }
      return ["\(container)/\(Self.prefix)\(token)"] + inner
    }
  }

  private init(groups: [String]) { self.groups = groups }

  /// The shell lacks the mark of the driver's other programs, which the next tercetd kills. It keeps
  /// tercetd's protection against the OOM killer.
  private func shell(limit: Swift.Duration) -> Program {
    let microseconds = "\(Int(limit / .microseconds(1)))"
    var program = Program(
      ["/bin/bash", "-c", Self.script, "tercet-freeze", microseconds] + groups,
      environment: ["LC_ALL": "C", "PATH": "/usr/bin:/bin"], in: "/")
    program.isDetached = true
    return program
  }

  /// Runs the body while the processes are frozen, and returns its result and the length of the freeze. The processes
  /// thaw at the deadline that the body gets, even if the body goes on.
  package func whileFrozen<Value>(
    atMost limit: Swift.Duration, _ body: (ContinuousClock.Instant) async throws -> Value
  ) async -> (result: Result<Value, any Error>, length: Swift.Duration) {
    let (ending, end) = AsyncStream<Void>.makeStream()
    let (times, report) = AsyncStream<Swift.Duration>.makeStream()
    let lines = Lines { report.yield(.microseconds(Int($0) ?? 0)) }
    // Cancellation would kill the shell, so the shell has a task of its own. Closing its input ends the freeze.
    let run = Task { [shell = shell(limit: limit)] in
      let ending = try? await shell.stream(
        read: {
          for await _ in ending {}
          return nil
        }, output: { try lines.take($0) })
      report.finish()
      return ending?.wasKilled == false
    }
    var reports = times.makeAsyncIterator()
    let result: Result<Value, any Error>
    do {
      guard let left = await reports.next() else {
        try Task.checkCancellation()
        throw VolumeError("cannot run /bin/bash to freeze the volume's writers")
      }
      result = .success(try await body(.now + left))
    } catch {
      result = .failure(error)
    }
    end.finish()
    if await !run.value { await thaw() }
    let length = await reports.next() ?? limit
    return (result, length)
  }

  private func thaw() async { _ = await Task { try? await shell(limit: .zero).run() }.value }

  // MARK: If tercetd and the shell are both killed

  /// Works like `whileFrozen`, and leaves a note for `thawOrphans` meanwhile.
  func whileFrozen<Value>(
    atMost limit: Swift.Duration, notedIn workspace: Workspace,
    _ body: (ContinuousClock.Instant) async throws -> Value
  ) async throws -> (result: Result<Value, any Error>, length: Swift.Duration) {
    try await workspace.write(groups, to: Self.noteName)
    let outcome = await whileFrozen(atMost: limit, body)
    try await workspace.write(nil, to: Self.noteName)
    return outcome
  }

  static func thawOrphans(of workspace: Workspace) async {
    guard let groups = try? await workspace.read(noteName) else { return }
    await Freezer(groups: groups).thaw()
  }
}
