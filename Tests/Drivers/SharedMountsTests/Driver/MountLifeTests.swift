import Cluster
import Eventually
import Foundation
import Support
import TestTraits
import Testing

@testable import SharedMounts

@Suite("The life of a mount", .needs("root, Postgres and JuiceFS"), .timed(.servers))
struct MountLifeTests {
  @Test("a mount serves without its driver, is adopted by the next, and leaves nothing behind")
  func adoption() async throws {
    try await MountedNode.run { node in
      let mount = try await node.makeReady()
      #expect(node.history.first == [])
      #expect(try await node.mount() == .done)
      #expect(node.names(in: node.mounts) == [mount.instance])

      await node.stopDriver()
      try await node.shell("echo kept >\(mount.root)/volume/file")
      try await node.startDriver()
      let adopted = try #require(node.history.first?.first)
      #expect(adopted.instance == mount.instance && adopted.condition == .ready)
      #expect(try await node.driver.readyRoot(of: mount.id) == (mount.instance, mount.root))
      #expect(try await node.shell("cat \(mount.root)/volume/file") == "kept\n")

      // Only a bind mount leads another user to the files.
      let nobody = "setpriv --reuid 65534 --regid 65534 --clear-groups"
      try await node.shell("! \(nobody) ls \(mount.root)/volume")
      try await node.shell("! \(nobody) ls \(node.caches)")
      try await node.shell(
        "unshare -m sh -ec 'mount --bind \(mount.root)/volume /mnt; \(nobody) touch /mnt/own'")
      #expect(node.commandLines.count == 2)
      #expect(!node.commandLines.joined().contains(MountedNode.password))
      // A machine without CAP_SYS_RESOURCE forbids the protection.
      let score = try await node.shell(
        "echo -900 >/proc/self/oom_score_adj || true; cat /proc/self/oom_score_adj")
      for process in try await [node.keeper(of: mount), node.juicefs(of: mount)] {
        #expect(!contents(of: "/proc/\(process)/environ").contains(MountedNode.password))
        #expect(contents(of: "/proc/\(process)/oom_score_adj") == score)
      }

      #expect(try await node.driver.perform(unmount: mount.instance) == .done)
      #expect(node.history.last == [])
      #expect(!node.history.joined().contains { $0.condition == .failed })
      #expect(node.names(in: node.mounts).isEmpty)
      try await eventually("the cache is gone") { node.names(in: node.caches).isEmpty }
      #expect(try await node.driver.perform(unmount: mount.instance) == .done)
    }
  }

  @Test("a new generation has the files, and none of the former cache", .long)
  func generations() async throws {
    try await MountedNode.run { node in
      let first = try await node.makeReady()
      try await node.shell("head -c 100000 /dev/urandom >\(first.root)/volume/file")
      let sum = try await node.shell("md5sum <\(first.root)/volume/file")
      let blocks = "find \(node.caches) -path '*/chunks/*' -type f"
      try await eventually("a block is cached") { try await node.shell(blocks) != "" }
      try await eventually("the size is known") { node.current?.usedBytes ?? 0 >= 100_000 }
      #expect(try await node.mount(generation: 2) == .failed("the volume's former mount has not ended yet"))

      let driver = try node.driver
      async let root = driver.readyRoot(of: SharedMount.ID(source: first.id.source, generation: 2))
      #expect(await driver.perform(unmount: first.instance) == .done)
      #expect(try await node.mount(generation: 2) == .done)
      let second = try await root
      #expect(second.instance != first.instance && node.current?.instance == second.instance)
      try await eventually("the former cache is gone") { node.names(in: node.caches) == [second.instance] }
      #expect(try await node.shell(blocks) == "")
      #expect(try await node.shell("md5sum <\(second.root)/volume/file") == sum)
    }
  }

  @Test("a mount waits for its database and its login, and follows a new address", .long)
  func waitingForDatabase() async throws {
    try await MountedNode.run { node in
      func awaitMessage(_ words: String) async throws {
        try await eventually("'\(words)' in \(node.history)") {
          node.current?.message.encoded.contains(words) ?? false
        }
      }
      try await node.startDriver()
      #expect(try await node.mount() == .done)
      try await awaitMessage("cannot connect")
      try await node.createPostgres(admitsLogin: false)
      try await awaitMessage("password authentication failed")
      #expect(node.history.joined().allSatisfy { $0.condition == .starting })
      try await node.admitLogin()
      try await node.shell("mkdir \(node.wait(for: .unfilled).root)/volume")
      let mount = try await node.wait(for: .ready)

      try await node.stopPostgres()
      async let written = node.shell("echo late >\(mount.root)/volume/file; cat \(mount.root)/volume/file")
      try await node.wait(for: .waiting)
      // The outage lasts longer than a hang may.
      let directory = InstanceDirectory(path: "\(node.mounts)/\(mount.instance)")
      for _ in 0..<13 {
        let last = directory.heartbeat
        try await eventually("the keeper beats") { directory.heartbeat != last }
      }
      try await node.startPostgres(address: "127.0.0.2")
      #expect(try await node.mount(address: "127.0.0.2") == .done)
      #expect(node.current?.address == "127.0.0.2")
      #expect(try await written == "late\n")
      #expect(try await node.wait(for: .ready).instance == mount.instance)
      #expect(!node.history.joined().contains { $0.condition == .failed })
    }
  }

  @Test("the instances of another boot or cluster are removed without a report", arguments: [true, false])
  func leftovers(isOfThisCluster: Bool) async throws {
    try await MountedNode.run { node in
      try await node.startDriver()
      #expect(try await node.mount() == .done)
      let directory = try #require(InstanceDirectory.all(in: node.mounts).first)
      try await eventually("it has a cache") { !node.names(in: node.caches).isEmpty }
      await node.stopDriver()
      var record = try #require(directory.record)
      if isOfThisCluster { record.boot = "earlier" } else { record.cluster = "another" }
      try directory.write(record)
      try await node.startDriver()
      try await eventually("all is gone") {
        (node.names(in: node.mounts) + node.names(in: node.caches)).isEmpty
      }
      #expect(node.history == [[]])
    }
  }

  @Test(
    "a node without a suitable JuiceFS refuses, and changes nothing",
    arguments: [
      ("", "the program juicefs is missing"),
      ("echo juicefs version 1.3.10+2025-07-03.1", "version 1.3.10, which"),
      ("echo illegal instruction >&2; exit 132", "has printed no version"),
    ])
  func refusal(script: String, words: String) async throws {
    try await MountedNode.run { node in
      if !script.isEmpty { try await node.install("juicefs", script) }
      try await node.startDriver(searchPath: node.path)
      let result = try await node.mount()
      guard case .refused(let reason) = result else { throw MountError("the result is \(result)") }
      #expect(reason.encoded.contains(words) && reason.encoded.contains("install JuiceFS 1.4.2 or later"))
      #expect(node.history == [[]] && node.names(in: node.mounts).isEmpty)
    }
  }

  @Test("a node without FUSE is told the remedy")
  func missingDevice() async {
    let requirements = MountRequirements(searchPath: "/opt/tercet-juicefs/bin", device: "/dev/no-fuse")
    let error = await #expect(throws: MountError.self) { try await requirements.program() }
    #expect(error?.description.contains("modprobe fuse") ?? false)
  }
}
