import Cluster
import Eventually
import Foundation
import Support
import TestTraits
import Testing

@testable import SharedMounts

@Suite("The faults of a mount", .needs("root, Postgres and JuiceFS"), .timed(.servers))
struct MountFaultTests {
  enum Victim: CaseIterable { case keeper, juicefs }

  /// Writes through a bind mount in a namespace of its own, as a container does, and returns whether that has worked.
  private func write(on node: MountedNode, to mount: MountObservation) async throws -> Task<Bool, Never> {
    let script =
      "mount --bind \(mount.root)/volume /mnt; touch \(node.path)/bound; "
      + "while [ ! -e \(node.path)/go ]; do sleep 0.02; done; echo lost >/mnt/late"
    let writer = Task { (try? await node.shell("unshare -m sh -ec '\(script)'")) != nil }
    try await eventually("the writer has its mount") { node.names(in: node.path).contains("bound") }
    return writer
  }

  private func expectRecovery(of node: MountedNode, from failed: MountObservation) async throws {
    #expect(try await node.driver.perform(unmount: failed.instance) == .done)
    #expect(try await node.mount() == .done)
    let new = try await node.wait(for: .ready)
    #expect(new.instance != failed.instance)
    #expect(try await node.shell("cat \(new.root)/volume/file") == "kept\n")
  }

  @Test(
    "when one process is killed both end, also while the database is away", .long, arguments: Victim.allCases)
  func death(of victim: Victim) async throws {
    try await MountedNode.run { node in
      let mount = try await node.makeReady()
      try await node.shell("echo kept >\(mount.root)/volume/file")
      let writer = try await write(on: node, to: mount)
      try await node.stopPostgres()
      try await node.shell("touch \(node.path)/go")
      try await node.wait(for: .waiting)
      kill(victim == .keeper ? try node.keeper(of: mount) : try await node.juicefs(of: mount), SIGKILL)
      let began = ContinuousClock.now
      let failed = try await node.wait(for: .failed)
      #expect(.now - began < .seconds(1))
      #expect(
        failed.message
          == (victim == .keeper ? "its process tercet-mount has ended" : "JuiceFS has ended with signal 9"))
      #expect(await !writer.value)
      try await eventually("both have ended") { node.commandLines.isEmpty }
      try await node.startPostgres()
      try await expectRecovery(of: node, from: failed)
    }
  }

  @Test("a stopped process is a hang, and the unmount releases a writer", .long, arguments: Victim.allCases)
  func hang(of victim: Victim) async throws {
    try await MountedNode.run { node in
      let mount = try await node.makeReady()
      try await node.shell("echo kept >\(mount.root)/volume/file")
      let writer = try await write(on: node, to: mount)
      kill(victim == .keeper ? try node.keeper(of: mount) : try await node.juicefs(of: mount), SIGSTOP)
      try await node.shell("touch \(node.path)/go")
      let failed = try await node.wait(for: .failed)
      #expect(failed.message == "its processes have not answered for 10 s")
      try await node.startDriver()
      #expect(node.history.first?.first?.message == failed.message)
      try await expectRecovery(of: node, from: failed)
      #expect(await !writer.value)
    }
  }

  @Test("a mount that waits for its database is unmounted at once", .long)
  func unmountWithoutDatabase() async throws {
    try await MountedNode.run { node in
      let mount = try await node.makeReady()
      let writer = try await write(on: node, to: mount)
      try await node.stopPostgres()
      try await node.shell("touch \(node.path)/go")
      let began = ContinuousClock.now
      #expect(try await node.driver.perform(unmount: mount.instance) == .done)
      #expect(.now - began < .seconds(6))
      #expect(await !writer.value)
    }
  }

  @Test("at shutdown a mount serves without tercetd, and ends by itself if its database is away", .long)
  func shutdown() async throws {
    try await MountedNode.run { node in
      try await node.install("systemctl", "echo stopping; exit 1")
      let mount = try await node.makeReady()
      let writer = try await write(on: node, to: mount)
      await node.stopDriver()
      try await node.shell("echo kept >\(mount.root)/volume/file")
      try await node.stopPostgres()
      try await node.shell("touch \(node.path)/go")
      try await eventually("the mount has ended") { node.commandLines.isEmpty }
      #expect(await !writer.value)
      try await node.startDriver()
      #expect(node.current?.message == "the machine shuts down, and the database does not answer")
    }
  }

  @Test("a mount point that another program has unmounted is a failure, and not an empty volume", .long)
  func foreignUnmount() async throws {
    try await MountedNode.run { node in
      let mount = try await node.makeReady()
      try await node.shell("echo kept >\(mount.root)/volume/file")
      let writer = try await write(on: node, to: mount)
      let known = node.history.count
      try await node.shell("umount --lazy \(mount.root); touch \(mount.root)/stray")
      let failed = try await node.wait(for: .failed)
      #expect(failed.message == "another program has unmounted it")
      #expect(!node.history[known...].joined().contains { $0.condition == .unfilled })
      try await expectRecovery(of: node, from: failed)
      try await node.shell("touch \(node.path)/go")
      #expect(await !writer.value)
    }
  }

  @Test("the failure of a JuiceFS that cannot mount quotes its error", .long)
  func failingStart() async throws {
    try await MountedNode.run { node in
      let script = """
        case "$*" in *' mount '*) echo 'juicefs[1] <FATAL>: fuse: no way' >&2; echo bye >&2; exit 1 ;; esac
        exec /opt/tercet-juicefs/bin/juicefs "$@"
        """
      try await node.install("juicefs", script)
      try await node.createPostgres()
      try await node.startDriver(searchPath: node.path)
      #expect(try await node.mount() == .done)
      let failed = try await node.wait(for: .failed)
      #expect(failed.message == "JuiceFS has ended with status 1: \(quoting: "fuse: no way")")
    }
  }

  @Test("the log keeps its last lines in two files of limited size")
  func boundedLog() async throws {
    try await MountedNode.run { node in
      let log = KeeperLog(path: node.path + "/log")
      for number in 1...500 { log.append("<ERROR>: \(number) " + String(repeating: "x", count: 5_000)) }
      #expect(node.names(in: node.path).sorted() == ["log", "log.1"])
      for name in ["log", "log.1"] {
        #expect(contents(of: "\(node.path)/\(name)").utf8.count <= KeeperLog.fileLimitBytes)
      }
      #expect(contents(of: node.path + "/log").contains("<ERROR>: 500 "))
      #expect(log.fatalError == nil)
    }
  }
}
