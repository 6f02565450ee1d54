import Cluster
import Foundation
import NIOPosix
import Support

/// The node's own Unbound process, which outlives the manager. The actor guards its loaded configuration.
actor Resolver {
  /// Debian's AppArmor profile lets Unbound read this directory; its own service does not include the file.
  private static let file = "/etc/unbound/tercet.conf"

  private var process: pid_t?
  private var loaded: ResolverConfiguration?

  func serve(_ plan: NetworkPlan) async throws(NetworkError) {
    guard !isServing(plan) else { return }
    let configuration = Self.configuration(plan)
    loaded = nil
    // A reload does not open other addresses.
    if !Self.read(Self.file).contains("interface: \(plan.topology.local.subnet.gateway)@") { await stop() }
    try await Self.write(configuration.server, to: Self.file)
    try await Self.write(configuration.client, to: ClusterNetwork.resolverFile)
    if let running = findProcess() {
      // Queries wait in the socket meanwhile.
      kill(running, SIGHUP)
    } else {
      try await Tool.unbound.run(["-c", Self.file])
      guard await wait(until: { findProcess().map(Self.handlesReload) == true }) else {
        throw .programFailed("unbound", output: "it ended at once; see the system log")
      }
    }
    loaded = configuration
  }

  /// False also when the host's name servers have changed.
  func isServing(_ plan: NetworkPlan) -> Bool { loaded == Self.configuration(plan) && findProcess() != nil }

  func stop() async {
    guard let running = findProcess() else { return }
    kill(running, SIGTERM)
    _ = await wait { findProcess() == nil }
  }

  private func wait(until condition: () -> Bool) async -> Bool {
    (try? await waitUntil(every: .milliseconds(10), within: .seconds(3)) { condition() }) == true
  }

  // MARK: The process

  private func findProcess() -> pid_t? {
    if process.map(Self.isResolver) != true {
      let entries = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
      process = entries.lazy.compactMap { pid_t($0) }.first(where: Self.isResolver)
    }
    return process
  }

  /// A container's process may have the same command line, but not our network namespace.
  private static func isResolver(_ process: pid_t) -> Bool {
    func namespace(_ name: String) -> String? {
      try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/\(name)/ns/net")
    }
    return read("/proc/\(process)/cmdline").hasSuffix("unbound\0-c\0\(file)\0")
      && namespace("\(process)") == namespace("self")
  }

  /// Before it has a handler for SIGHUP, the signal would end it.
  private static func handlesReload(_ process: pid_t) -> Bool {
    let caught = read("/proc/\(process)/status").split(separator: "\n").first { $0.hasPrefix("SigCgt:") }
    return caught?.last?.hexDigitValue.map { $0 & 1 == 1 } ?? false
  }

  // MARK: Files

  private static func configuration(_ plan: NetworkPlan) -> ResolverConfiguration {
    ResolverConfiguration(plan, host: read("/etc/resolv.conf"))
  }

  /// Empty if the file cannot be read.
  private static func read(_ path: String) -> String {
    String(decoding: (try? Data(contentsOf: URL(filePath: path))) ?? Data(), as: UTF8.self)
  }

  private static func write(_ text: String, to path: String) async throws(NetworkError) {
    do {
      try await NIOThreadPool.singleton.runIfActive {
        guard read(path) != text else { return }
        let url = URL(filePath: path)
        try FileManager.default.createDirectory(
          at: url.deletingLastPathComponent(), withIntermediateDirectories: true,
          attributes: [.posixPermissions: 0o755])
        try Data(text.utf8).write(to: url, options: .atomic)
        try FileManager.default.setAttributes([.posixPermissions: 0o644], ofItemAtPath: path)
      }
    } catch {
      throw .fileUnwritable(path, reason: error.localizedDescription)
    }
  }
}
