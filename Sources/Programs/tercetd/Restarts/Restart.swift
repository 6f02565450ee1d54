import Foundation
import ProgramRunner

/// One step that makes programs run their installed files.
enum Restart: Hashable {
  case restart(unit: String)
  /// HAProxy's master executes itself again, and no connection is lost.
  case reload(unit: String)
  /// The network's reconciler starts the process again.
  case terminate(pid_t)

  /// The facts about a process that choose its step.
  struct Candidate {
    var pid: pid_t
    var program: HostProcess.Program
    var unit: String?
    var parent: pid_t?
    var isDue: Bool
  }

  /// The steps in their order, each with the programs that it renews. A program without a unit gets none.
  static func steps(for processes: [Candidate]) -> [(step: Restart, programs: [HostProcess.Program])] {
    var steps: [(step: Restart, programs: [HostProcess.Program])] = []
    for program in HostProcess.Program.allCases {
      let due = processes.filter { $0.program == program && $0.isDue }
      for step in due.compactMap({ step(for: $0, among: processes) }) {
        if let place = steps.firstIndex(where: { $0.step == step }) {
          if steps[place].programs.last != program { steps[place].programs.append(program) }
        } else {
          steps.append((step, [program]))
        }
      }
    }
    return steps
  }

  private static func step(for process: Candidate, among all: [Candidate]) -> Restart? {
    switch process.program {
    case .containerd, .dockerd, .varnishd, .tercetd:
      return process.unit.map { .restart(unit: $0) }
    // These processes end with their containers, which Docker stops.
    case .shim, .dockerProxy:
      return all.filter { $0.program == .dockerd }.compactMap(\.unit).first.map { .restart(unit: $0) }
    case .haproxy:
      // Under a master that is current, only a former worker's last sessions keep the old files in use.
      let master = all.first { $0.program == .haproxy && $0.pid == process.parent } ?? process
      return process.unit.map { master.isDue ? .reload(unit: $0) : .restart(unit: $0) }
    case .unbound, .wireguard: return .terminate(process.pid)
    // A mount ends when its tasks have left the drained node. An earlier end would fail their writes.
    case .juicefs, .tercetMount: return nil
    // Their launchers replace them.
    case .tercetGuard: return nil
    }
  }

  /// - Parameter waits: false for this process's own unit.
  func perform(waits: Bool) async throws {
    let arguments: [String]
    switch self {
    case .restart(let unit): arguments = ["restart", "--", unit]
    case .reload(let unit): arguments = ["reload", "--", unit]
    case .terminate(let pid):
      kill(pid, SIGTERM)
      return
    }
    let systemctl = Program(["systemctl"] + (waits ? [] : ["--no-block"]) + arguments)
    let ending = try await systemctl.run(errorLimit: 1 << 16)
    guard ending.code != 0 else { return }
    let reason = ending.errorLines.joined(separator: " ")
    throw DaemonFailure("`systemctl \(arguments[0]) \(arguments[2])` failed: \(reason)")
  }
}
