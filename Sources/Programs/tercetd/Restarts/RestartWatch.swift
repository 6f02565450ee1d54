import APIDocuments
import Cluster
import Foundation
import Logging
import Manager
import ManagerRuntime
import Monitoring
import NIOPosix
import ProgramRunner
import ServiceLifecycle
import Support

/// Reports the node's programs that run replaced files, and restarts them when `tercet maintain` asks. It also
/// tells the monitor which processes the servers have.
struct RestartWatch: ServiceLifecycle.Service {
  private static let interval = Swift.Duration.seconds(20)

  private let programs: Set<HostProcess.Program>
  private let runtime: ManagerRuntime
  private let monitor: Monitor
  private let logger: Logger

  init(drivers: Drivers, managesVarnish: Bool, runtime: ManagerRuntime, monitor: Monitor, logger: Logger) {
    programs = Set(
      HostProcess.Program.allCases.filter {
        switch $0 {
        case .containerd, .shim, .dockerd, .dockerProxy: drivers.containers != nil
        case .juicefs, .tercetMount: drivers.mounts != nil
        case .haproxy: drivers.balancer != nil
        case .varnishd: managesVarnish
        case .unbound, .wireguard: drivers.network != nil
        case .tercetGuard, .tercetd: true
        }
      })
    self.runtime = runtime
    self.monitor = monitor
    self.logger = logger
  }

  func run() async throws {
    await cancelWhenGracefulShutdown {
      var supervisors = Supervisors()
      repeat {
        await monitor.observe(servers: supervisors.servers(among: scan()))
      } while await pause(for: Self.interval)
    }
  }

  /// Looks at the processes now, and updates the node's report.
  func scan() async -> [HostProcess] {
    guard let found = try? await NIOThreadPool.singleton.runIfActive({ HostProcess.all(of: programs) }) else {
      return []
    }
    let due = found.dueRestarts
    runtime.report(hostProblems: due.isEmpty ? [] : [Problem(.restartDue, FailureText(due.summary))])
    return found
  }

  /// - Throws: `GatewayError` unless the node is drained and every step succeeds.
  func restartDue() async throws -> RestartReply {
    let view = await runtime.view()
    guard view.state.nodes[view.node]?.availability == .drained else {
      throw GatewayError.refused(reason: "\(view.node) is not drained; run `tercet maintain --pending`")
    }
    let candidates = await scan().map {
      Restart.Candidate(
        pid: $0.pid, program: $0.program, unit: $0.unit, parent: $0.parent, isDue: !$0.replacedFiles.isEmpty)
    }
    var restarted: [String] = []
    for (step, programs) in Restart.steps(for: candidates) {
      let names = programs.map(\.rawValue)
      logger.notice("restarting after an upgrade", metadata: ["programs": "\(names.joined(separator: ","))"])
      do { try await step.perform(waits: !programs.contains(.tercetd)) } catch {
        throw GatewayError.unavailable(reason: "\(error)")
      }
      restarted += names
    }
    return RestartReply(restarted: restarted)
  }
}

extension [HostProcess] {
  var dueRestarts: [DueRestart] {
    HostProcess.Program.allCases.compactMap { program in
      let files = Set(filter { $0.program == program }.flatMap(\.replacedFiles))
      return files.isEmpty ? nil : DueRestart(program: program.rawValue, files: files.sorted())
    }
  }

  /// The version text of a program whose executable was replaced while it ran; nil otherwise.
  func installedVersion(of program: HostProcess.Program, option: String) async -> String? {
    let replaced = filter { $0.program == program && $0.replacedFiles.contains($0.executable) }
    guard let process = replaced.first(where: \.isSafeToRun) else { return nil }
    let ending = try? await Program([process.executable, option]).run(
      outputLimit: 1 << 16, errorLimit: 1 << 16)
    return ending.map { $0.text + $0.error }
  }
}
