import Cluster
import Eventually
import Foundation
import FreePorts
import Guards
import Logging
import ProgramRunner
import Support
import Synchronization
import Testing

@testable import SharedMounts

/// A node's mount driver with the built `tercetd` as its keeper, and a Postgres server with one file store.
final class MountedNode: Sendable {
  static let password = "password-of-the-store"

  let path = "/tmp/mounted-\(UUID().uuidString.prefix(8))"
  private let port = FreePorts.take()
  private let observations = Mutex<[[MountObservation]]>([])
  private let running = Mutex<(driver: SharedMountDriver, task: Task<Void, Never>)?>(nil)

  var mounts: String { path + "/mounts" }
  /// JuiceFS would read this path as a list.
  var caches: String { path + "/caches:1,2" }
  var driver: SharedMountDriver { get throws { try #require(running.withLock { $0?.driver }) } }
  /// Everything that the current driver has reported.
  var history: [[MountObservation]] { observations.withLock { $0 } }
  var current: MountObservation? { history.last?.first }

  /// Runs a test, and leaves no mount, process or file behind.
  static func run(_ test: (MountedNode) async throws -> Void) async throws {
    let node = MountedNode()
    try FileManager.default.createDirectory(atPath: node.path, withIntermediateDirectories: true)
    var failure: (any Error)?
    do { try await test(node) } catch { failure = error }
    await node.stopDriver()
    #expect(await SharedMountDriver.clean(directory: node.mounts) == .done)
    try? await node.stopPostgres()
    try #require(!contents(of: "/proc/self/mountinfo").contains(node.path))
    try await eventually("no process is left") { node.commandLines.isEmpty }
    try FileManager.default.removeItem(atPath: node.path)
    if let failure { throw failure }
  }

  // MARK: The driver

  func startDriver(cluster: String = "test", searchPath: String = "/opt/tercet-juicefs/bin") async throws {
    await stopDriver()
    let tests = URL(filePath: try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"))
    let daemon = tests.deletingLastPathComponent().appending(path: "tercetd").path
    try await install("keeper", "PATH=\(path):$PATH exec \(daemon) \"$@\"")
    let driver = SharedMountDriver(
      cluster: cluster, directory: mounts, caches: caches,
      keeperProgram: path + "/keeper", port: port,
      searchPath: searchPath, logger: Logger(label: "mounts"))
    observations.withLock { $0 = [] }
    let task = Task {
      await driver.run { [self] observation in
        guard case .sharedMounts(let mounts) = observation else { return }
        observations.withLock { $0.append(mounts) }
      }
    }
    running.withLock { $0 = (driver, task) }
    try await eventually("the first observation") { !history.isEmpty }
  }

  func stopDriver() async {
    guard let task = running.withLock({ $0.take() })?.task else { return }
    task.cancel()
    await task.value
  }

  func mount(generation: UInt64 = 1, address: String = "127.0.0.1") async throws -> ActionResult {
    try await driver.perform(
      mount: SharedMount(
        id: SharedMount.ID(source: "site_uploads", generation: generation), address: address,
        store: FileStore(name: "files", login: "files", password: Self.password)))
  }

  @discardableResult
  func wait(for condition: MountObservation.Condition) async throws -> MountObservation {
    try await eventually("the mount is \(condition), after \(history.suffix(3))") {
      current?.condition == condition
    }
    return try #require(current)
  }

  /// Starts everything, and creates the volume's directory as a fill does.
  func makeReady() async throws -> MountObservation {
    try await createPostgres()
    try await startDriver()
    #expect(try await mount() == .done)
    try await shell("mkdir -m 777 \(wait(for: .unfilled).root)/volume")
    return try await wait(for: .ready)
  }

  // MARK: Processes

  func keeper(of mount: MountObservation) throws -> pid_t {
    try #require(GuardProcess.running(in: "\(mounts)/\(mount.instance)"))
  }

  func juicefs(of mount: MountObservation) async throws -> pid_t {
    let listed = try await shell("pgrep --parent \(keeper(of: mount)) --exact juicefs")
    return try #require(pid_t(listed.dropLast()))
  }

  /// Those of the processes that name this node's directory.
  var commandLines: [String] {
    let processes = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
    return processes.map { contents(of: "/proc/\($0)/cmdline") }.filter { $0.contains(path) }
  }

  func names(in directory: String) -> [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
  }

  /// Files are used through a child process, which may wait for the mount without blocking the tests.
  @discardableResult
  func shell(_ script: String) async throws -> String {
    let ending = try await Program(["sh", "-ec", script], in: "/").run(
      outputLimit: 1 << 20, errorLimit: 1 << 20)
    guard ending.code == 0 else { throw MountError("`\(script)` has failed: \(ending.error)") }
    return ending.text
  }

  /// Writes a shell script, which comes first on the keeper's `PATH`.
  func install(_ name: String, _ script: String) async throws {
    try await shell("cd \(path); cat >\(name) <<'END'\n#!/bin/sh\n\(script)\nEND\nchmod +x \(name)")
  }

  // MARK: Postgres

  func createPostgres(admitsLogin: Bool = true) async throws {
    try await shell("install -d -o postgres \(path)/pg")
    try await postgres("initdb --no-sync --auth-host scram-sha-256 --auth-local trust -D \(path)/pg/data")
    try await startPostgres()
    if admitsLogin { try await admitLogin() }
  }

  func admitLogin() async throws {
    let role = "CREATE ROLE files LOGIN PASSWORD '\(Self.password)'"
    try await postgres("psql -h \(path)/pg -p \(port) -c \"\(role)\" -c 'CREATE DATABASE files OWNER files'")
  }

  func startPostgres(address: String = "127.0.0.1") async throws {
    let options = "-p \(port) -h \(address) -k \(path)/pg -c shared_buffers=16MB"
    try await postgres("pg_ctl start -D \(path)/pg/data -l \(path)/pg/log -o '\(options)'")
  }

  func stopPostgres() async throws { try await postgres("pg_ctl stop -m immediate -D \(path)/pg/data") }

  private func postgres(_ command: String) async throws {
    let binaries = DebianPostgres.binaries(of: try #require(DebianPostgres.defaultVersion()))
    try await shell("setpriv --reuid postgres --regid postgres --clear-groups \(binaries)/\(command)")
  }
}
