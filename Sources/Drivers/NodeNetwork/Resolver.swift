import Cluster
import Foundation
import NIOPosix
import Support

/// The node's own Unbound process, which outlives the manager. The actor guards its loaded configuration.
actor Resolver {
  /// Debian's AppArmor profile lets Unbound read this directory; its own service does not include the file.
  private static let file = "/etc/unbound/tercet.conf"

  static let hostFile = "/etc/resolv.conf"

  private var process: pid_t?
  /// The text of `hostFile` that the last plan was served with.
  private var host = ""
  private var loaded: ResolverConfiguration?

  func serve(_ plan: NetworkPlan) async throws(NetworkError) {
    host = contents(of: Self.hostFile)
    let configuration = ResolverConfiguration(plan, host: host)
    guard loaded != configuration || findProcess() == nil else {
      return try await Self.write(configuration.client, to: ClusterNetwork.resolverFile)
    }
    loaded = nil
    // A reload does not open other addresses.
    if !contents(of: Self.file).contains("interface: \(plan.topology.local.subnet.gateway)@") { await stop() }
    try await Self.write(configuration.server, to: Self.file)
    try await Self.write(configuration.client, to: ClusterNetwork.resolverFile)
    if let running = findProcess() {
      // Queries wait in the socket meanwhile.
      kill(running, SIGHUP)
    } else {
      try await Tool.unbound.run(["-c", Self.file])
      guard await wait(until: { findProcess().map(Self.handlesReload) == true }) else {
        throw .stepFailed("unbound", reason: "it ended at once; see the system log")
      }
    }
    loaded = configuration
  }

  var requirements: [HostRequirement] {
    guard let loaded, let process else { return [] }
    return [
      .resolver(process: process), .nameServers(host),
      .file(ClusterNetwork.resolverFile, text: loaded.client),
    ]
  }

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
    if process.map({ isProcess($0, where: Self.isCommandLine) }) != true {
      process = processes(where: Self.isCommandLine).first
    }
    return process
  }

  static func isCommandLine(_ text: String) -> Bool { text.hasSuffix("unbound\0-c\0\(file)\0") }

  /// Before it has a handler for SIGHUP, the signal would end it.
  private static func handlesReload(_ process: pid_t) -> Bool {
    let caught = contents(of: "/proc/\(process)/status").split(separator: "\n").first {
      $0.hasPrefix("SigCgt:")
    }
    return caught?.last?.hexDigitValue.map { $0 & 1 == 1 } ?? false
  }

  // MARK: Files

  private static func write(_ text: String, to path: String) async throws(NetworkError) {
    do {
      try await NIOThreadPool.singleton.runIfActive {
        guard contents(of: path) != text else { return }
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
