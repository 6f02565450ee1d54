import Cluster
import Eventually
import Foundation
import LoadBalancer
import Logging
import NIOPosix
import ProgramRunner
import Testing

/// A real haproxy on the loopback for the length of one test.
struct HAProxy {
  static let trustedProxy = "127.0.0.8"

  let directory: URL

  static func run(_ body: (HAProxy, LoadBalancer) async throws -> Void) async throws {
    try await inDirectory { haproxy in
      try await haproxy.running { balancer in try await body(haproxy, balancer) }
    }
  }

  /// One that does not run yet.
  static func inDirectory(_ body: (HAProxy) async throws -> Void) async throws {
    let directory = FileManager.default.temporaryDirectory.appending(
      path: "haproxy-\(UUID().uuidString.prefix(8))")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    let haproxy = HAProxy(directory: directory)
    try haproxy.writeFirstFile()
    try await body(haproxy)
  }

  /// Starts it, and kills it afterwards.
  func running(_ body: (LoadBalancer) async throws -> Void) async throws {
    let process = try start()
    do {
      let balancer = balancer()
      try await eventually("HAProxy answers") { (try? await balancer.servers()) != nil }
      try await body(balancer)
    } catch {
      await end(process)
      throw error
    }
    await end(process)
  }

  /// As another tercetd would see the same HAProxy.
  func balancer(_ change: (inout LoadBalancer.Configuration) -> Void = { _ in }) -> LoadBalancer {
    var configuration = configuration
    change(&configuration)
    return LoadBalancer(
      configuration: configuration, group: MultiThreadedEventLoopGroup.singleton,
      logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))
  }

  var configuration: LoadBalancer.Configuration {
    var configuration = LoadBalancer.Configuration(
      file: file, masterSocket: directory.appending(path: "master.sock").path,
      adminSocket: directory.appending(path: "admin.sock").path, bind: "127.0.0.1",
      user: getuid() == 0 ? "haproxy" : nil)
    configuration.purgerSocket = directory.appending(path: "purger.sock").path
    configuration.failureSocket = directory.appending(path: "failures.sock").path
    configuration.certificateDirectory = directory.appending(path: "tls").path
    configuration.trustedProxies = [Self.trustedProxy]
    // The daemon repeats an action that timed out; a test does not, and shares the cores with many others.
    configuration.timeoutMilliseconds = 60_000
    return configuration
  }

  var file: String { directory.appending(path: "haproxy.cfg").path }

  /// The configuration that HAProxy would start with.
  func text() throws -> String { try String(contentsOfFile: file, encoding: .utf8) }

  func output() throws -> String { try String(contentsOf: outputFile, encoding: .utf8) }

  /// Those that a reload of the current file would print.
  func warnings() async throws -> [Substring] {
    let check = try await Program(["sh", "-c", "haproxy -c -f \"$0\" 2>&1", file]).run(outputLimit: 1 << 20)
    return String(decoding: check.output, as: UTF8.self).split(separator: "\n").filter {
      $0.hasPrefix("[WARNING]")
    }
  }

  /// The master answers nothing meanwhile, as while it reads a large configuration.
  func pauseMaster(during body: () async throws -> Void) async throws {
    let master = try #require(Int32(String(contentsOf: processFile, encoding: .utf8)))
    kill(master, SIGSTOP)
    defer { kill(master, SIGCONT) }
    try await body()
  }

  private var processFile: URL { directory.appending(path: "pid") }
  private var outputFile: URL { directory.appending(path: "output") }

  private func writeFirstFile() throws {
    try "global\n  stats socket \(configuration.adminSocket) mode 600 level admin expose-fd listeners\n"
      .write(
        toFile: file, atomically: true, encoding: .utf8)
  }

  private func start() throws -> Process {
    let process = Process()
    process.executableURL = URL(filePath: "/usr/bin/env")
    process.arguments = ["haproxy", "-W", "-S", configuration.masterSocket, "-f", file]
    try Data().write(to: outputFile)
    process.standardOutput = try FileHandle(forWritingTo: outputFile)
    process.standardError = FileHandle.nullDevice
    try process.run()
    try "\(process.processIdentifier)".write(to: processFile, atomically: true, encoding: .utf8)
    return process
  }

  /// Children of a Swift thread inherit its signal mask, which blocks SIGTERM; workers end with their master.
  private func end(_ process: Process) async {
    if process.isRunning { kill(process.processIdentifier, SIGKILL) }
    // In a task of its own, because that of a test which took too long is cancelled.
    _ = await Task { try await eventually("the process ends") { !process.isRunning } }.result
  }
}
