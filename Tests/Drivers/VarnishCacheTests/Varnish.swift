import Cluster
import Eventually
import Foundation
import FreePorts
import Logging
import NIOPosix
import Repository
import Testing
import VarnishCache

/// A real varnishd on the loopback with the rules of `deploy/varnish`, for the length of one test.
final class Varnish: Sendable {
  let directory: URL
  let publicPort: Int
  let purgePort: Int
  let commandLinePort: Int

  private let parameters: [String]

  private init(directory: URL, parameters: [String]) {
    self.directory = directory
    self.parameters = parameters
    publicPort = FreePorts.take()
    purgePort = FreePorts.take()
    commandLinePort = FreePorts.take()
  }

  /// Runs varnishd in front of an origin, hands it to `body`, and ends it whatever happens.
  ///
  /// - Parameters:
  ///   - rules: the site's own, in front of Tercet's, where they should not be.
  ///   - site: the site's own rules, after Tercet's; in a file of their own if they begin with a version.
  ///   - hasKeys: with vmod xkey.
  ///   - isPlain: without any of Tercet's rules.
  ///   - shipped: the directory of Tercet's rules.
  ///   - parameters: further ones of varnishd, such as `http_req_size=256b`.
  static func run(
    before rules: String = "", site: String = "", hasKeys: Bool = true, isPlain: Bool = false,
    shipped: String = "deploy/varnish", parameters: [String] = [],
    _ body: (Varnish, Origin) async throws -> Void
  ) async throws {
    let directory = FileManager.default.temporaryDirectory.appending(
      path: "varnish-\(UUID().uuidString.prefix(8))")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    let origin = try await Origin.start()
    do {
      let varnish = Varnish(directory: directory, parameters: parameters)
      try varnish.copyRules(from: Repository.url(shipped))
      try varnish.writeFiles(
        originPort: origin.port, before: rules, site: site, hasKeys: hasKeys && !isPlain, isPlain: isPlain)
      let process = try await varnish.start()
      do {
        try await body(varnish, origin)
      } catch {
        await process.end()
        throw error
      }
      await process.end()
    } catch {
      await origin.stop()
      throw error
    }
    await origin.stop()
  }

  var configuration: VarnishCache.Configuration {
    var configuration = VarnishCache.Configuration(
      name: "a", commandLine: Endpoint(host: "127.0.0.1", port: commandLinePort), secretFile: secretFile,
      purges: Endpoint(host: "127.0.0.1", port: purgePort))
    configuration.statistics = VarnishCache.Statistics(directory: directory.appending(path: "work").path)
    return configuration
  }

  /// It repeats no ban or tag while a test runs: that would remove pages which the test has cached since.
  func client() -> VarnishCache {
    var configuration = configuration
    configuration.repetitionMilliseconds = 600_000
    configuration.fetchTimeoutMilliseconds = 600_000
    return makeClient(configuration)
  }

  /// The value of one of varnishd's parameters, with its unit.
  func parameter(_ name: String) async throws -> String {
    let log = directory.appending(path: "\(name).txt")
    let arguments = ["-n", directory.appending(path: "work").path, "param.show", name]
    let process = try RunningProcess("/usr/bin/varnishadm", arguments, log: log)
    var value: Substring?
    try await eventually("varnishadm tells \(name)") {
      let words = try String(contentsOf: log, encoding: .utf8)
      value = words.firstRange(of: "Value is: ").flatMap { range in
        words[range.upperBound...].firstIndex(of: "\n").map { words[range.upperBound..<$0] }
      }
      return value != nil
    }
    withExtendedLifetime(process) {}
    return value.map(String.init) ?? ""
  }

  var secretFile: String { directory.appending(path: "secret").path }

  /// Starts varnishd, also again after it has ended, at the same addresses; fails with its words when it ends.
  func start() async throws -> RunningProcess {
    // A killed varnishd's worker outlives it for a moment.
    try await eventually("the ports are free") {
      [publicPort, purgePort, commandLinePort].allSatisfy(FreePorts.isFree)
    }
    let log = directory.appending(path: "varnishd.log")
    let process = try RunningProcess(
      "/usr/sbin/varnishd",
      [
        "-F", "-n", directory.appending(path: "work").path, "-i", "a", "-f",
        directory.appending(path: "test.vcl").path, "-a", "public=127.0.0.1:\(publicPort)", "-a",
        "tercet=127.0.0.1:\(purgePort)", "-T", "127.0.0.1:\(commandLinePort)", "-S", secretFile, "-s",
        "malloc,32m", "-p", "ban_lurker_age=0.1", "-p", "ban_lurker_sleep=0.001",
      ] + parameters.flatMap { ["-p", $0] }, log: log)
    let client = client()
    do {
      try await eventually("varnishd answers") {
        guard process.isRunning else {
          throw VarnishEnded(words: try String(contentsOf: log, encoding: .utf8))
        }
        return await client.observe().isReachable
      }
    } catch {
      await client.close()
      await process.end()
      throw error
    }
    await client.close()
    return process
  }

  /// Replaces the running VCL, and keeps the cached pages.
  func load(site: String = "", isPlain: Bool, origin: Origin) async throws {
    try writeFiles(originPort: origin.port, before: "", site: site, hasKeys: !isPlain, isPlain: isPlain)
    let name = "rules_\(UUID().uuidString.prefix(8))"
    try await administer(["vcl.load", name, directory.appending(path: "test.vcl").path])
    try await administer(["vcl.use", name])
  }

  /// A shell reports varnishadm's end, because `Process` may not notice it while another test's varnishd runs.
  func administer(_ command: [String]) async throws {
    let log = directory.appending(path: "\(UUID().uuidString).txt")
    let arguments = ["-t", "60", "-T", "127.0.0.1:\(commandLinePort)", "-S", secretFile] + command
    let script = #"/usr/bin/varnishadm "$@"; echo "ended with $?""#
    let process = try RunningProcess("/bin/sh", ["-c", script, "sh"] + arguments, log: log)
    var output = ""
    try await eventually("varnishadm ends") {
      output = try String(contentsOf: log, encoding: .utf8)
      return output.contains("ended with")
    }
    withExtendedLifetime(process) {}
    try #require(output.contains("ended with 0"), "\(output)")
  }

  private func copyRules(from shipped: URL) throws {
    for name in try FileManager.default.contentsOfDirectory(atPath: shipped.path) where name.hasSuffix(".vcl")
    {
      try FileManager.default.copyItem(at: shipped.appending(path: name), to: directory.appending(path: name))
    }
  }

  private func writeFiles(originPort: Int, before: String, site: String, hasKeys: Bool, isPlain: Bool) throws
  {
    // The worker runs as a user of its own and has to get through.
    try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: directory.path)
    try "a secret that no message may show\n".write(
      toFile: secretFile, atomically: true, encoding: .utf8)
    let isFile = site.hasPrefix("vcl ")
    if isFile {
      try site.write(to: directory.appending(path: "site.vcl"), atomically: true, encoding: .utf8)
    }
    try """
    vcl 4.1;
    # A visitor keeps its connection while a test works. That for purges keeps Varnish's 5 s.
    sub vcl_recv { if (local.socket == "public") { set sess.timeout_idle = 10m; } }
    \(before)
    \(hasKeys ? #"include "./tercet-xkey.vcl";"# : "")
    \(isPlain ? "" : #"include "./tercet.vcl";"#)
    backend origin { .host = "127.0.0.1"; .port = "\(originPort)"; }
    \(isFile ? #"include "./site.vcl";"# : site)

    """.write(to: directory.appending(path: "test.vcl"), atomically: true, encoding: .utf8)
  }
}

struct VarnishEnded: Error {
  let words: String
}

func makeClient(_ configuration: VarnishCache.Configuration) -> VarnishCache {
  VarnishCache(
    configuration: configuration, group: MultiThreadedEventLoopGroup.singleton,
    logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))
}

/// A child process that is always waited for.
final class RunningProcess: Sendable {
  private let process: Process

  /// - Parameter log: a file for what it writes.
  init(_ path: String, _ arguments: [String], log: URL) throws {
    try Data().write(to: log)
    let output = try FileHandle(forWritingTo: log)
    process = Process()
    process.executableURL = URL(filePath: path)
    process.arguments = arguments
    process.standardOutput = output
    process.standardError = output
    try process.run()
  }

  var isRunning: Bool { process.isRunning }

  /// Children of a Swift thread inherit its signal mask, which blocks SIGTERM; varnishd's worker ends by itself
  /// with its manager.
  func end() async {
    if process.isRunning { kill(process.processIdentifier, SIGKILL) }
    // In a task of its own, because that of a test which took too long is cancelled.
    _ = await Task { try await eventually("the process ends") { !process.isRunning } }.result
  }
}
