import Cluster
import Synchronization
import TestTraits
import Testing
import VolumeStore

private final class Meter: Sendable {
  private let total = Atomic(0)

  func add(_ count: Int) -> Range<Int> {
    let (old, new) = total.add(count, ordering: .relaxed)
    return old..<new
  }
}

@Suite("Moves of volumes with rsync", .long, .serialized, .timed(.servers))
struct MoveTests {
  /// Two nodes whose sessions run through memory.
  ///
  /// - Parameter cut: the session that carries this byte is broken off.
  private func withNodes(cutAt cut: Int? = nil, _ body: (_ from: Node, _ to: Node) async throws -> Void)
    async throws
  {
    let sent = Meter()
    try await Node.with { from in
      try await Node.with { to in
        await from.driver.connect { _, transfer, send in
          let (there, sending) = AsyncStream<[UInt8]>.makeStream()
          let (back, answering) = AsyncStream<[UInt8]>.makeStream()
          async let receiving: Void = {
            defer { answering.finish() }
            let link = ByteLink(read: { await there.first { _ in true } }, write: { answering.yield($0) })
            try await to.driver.receive(transfer, from: "a", over: link)
          }()
          try await send(
            ByteLink(
              read: { await back.first { _ in true } },
              write: { bytes in
                sending.yield(bytes)
                if let cut, sent.add(bytes.count).contains(cut) { sending.finish() }
              }))
          sending.finish()
          try await receiving
        }
        #expect(try await to.perform(.receive(from: "a", images: []), token: "move").verdict == .succeeded)
        try await body(from, to)
      }
    }
  }

  @Test("a receiver names a bound path that it lacks")
  func boundPath() async throws {
    try await Node.with { node in
      let outcome = try await node.perform(
        .receive(from: "a", images: []), token: "move", binding: ["/etc", "/etc/tercet-none.conf"])
      #expect(outcome.verdict == .failed && outcome.message.encoded.hasPrefix("/etc/tercet-none.conf, "))
    }
  }

  @Test("the last pass brings every change, also one that keeps a file's size and time")
  func move() async throws {
    try await withNodes { from, to in
      try from.shell(oddFiles + "\necho gone > gone; echo old > same; touch -d 2020-01-01 same")
      try to.shell("echo earlier > earlier")
      let first = try await from.perform(.send(to: "b", isLast: false), token: "move")
      #expect(first.verdict == .succeeded, "\(first.message.encoded)")
      try from.shell(
        "rm gone hard; echo other > hard; echo new > same; touch -d 2020-01-01 same; ln same twin")
      let original = try from.listing()
      #expect(try await from.perform(.send(to: "b", isLast: true), token: "move").verdict == .succeeded)
      #expect(try await to.perform(.install, token: "move").verdict == .succeeded)
      #expect(try to.listing() == original)
      #expect(try to.shell("ls ../_data.kept-move") == "earlier")
      for _ in 1...2 { #expect(try await from.perform(.setAside, token: "move").verdict == .succeeded) }
      #expect(try from.shell("ls -A; stat -c %u:%g .") == "500:501")
      #expect(try from.listing(of: "../_data.kept-move") == original)
    }
  }

  @Test(
    "a move brings zeroed ends, new holes, changed types and writes through a mapping",
    arguments: [false, true])
  func hiddenChanges(isInMemory: Bool) async throws {
    try await withNodes { from, to in
      let volume = from.root + "/volumes/shop_data"
      if isInMemory { try from.shell("mount -t tmpfs tmpfs \(volume); mkdir \(from.data)") }
      defer { if isInMemory { _ = try? from.shell("umount --lazy \(volume)") } }
      let mapped = try MappedFile(from.data + "/mapped")
      mapped.write("1")
      // A pass takes the changes of the last 2 s for its own.
      try from.shell(
        "for f in dense sparse grows kind; do seq 50000 > $f; done; truncate -s 9M sparse; sleep 2.1")
      #expect(try await from.perform(.send(to: "b", isLast: false), token: "move").verdict == .succeeded)
      try from.shell("rm kind; mkdir -p kind/d; echo 1 > kind/d/file")
      #expect(try await from.perform(.send(to: "b", isLast: false), token: "move").verdict == .succeeded)
      mapped.write("2")
      try from.shell(
        "for f in dense sparse; do dd if=/dev/zero of=$f bs=100k seek=1 count=2 conv=notrunc status=none; done; "
          + "truncate -s 9M grows")
      #expect(try await from.perform(.send(to: "b", isLast: true), token: "move").verdict == .succeeded)
      #expect(try await to.perform(.install, token: "move").verdict == .succeeded)
      #expect(try to.listing() == from.listing())
    }
  }

  @Test("old data on a disk that is not mounted, or at a mount point, does not count as set aside")
  func notSetAside() async throws {
    try await Node.with { node in
      let unmounted = Mount(kind: .bind, source: node.root + "/disk/data", target: "")
      #expect(
        try await node.perform(.setAside, on: unmounted, token: "move").message.encoded.hasSuffix(
          "mount its disk"))
      try node.shell("mkdir disk; mount -t tmpfs tmpfs disk; echo old > disk/file")
      let mounted = Mount(kind: .bind, source: node.data + "/disk", target: "")
      let outcome = try? await node.perform(.setAside, on: mounted, token: "move")
      try node.shell("umount disk")
      #expect(outcome?.message.encoded.hasSuffix("move its files away yourself") == true)
    }
  }

  @Test("a session whose receiver ends midway is repeated")
  func brokenSession() async throws {
    try await withNodes(cutAt: 100_000) { from, to in
      try from.shell("head -c 2M /dev/urandom > file")
      #expect(try await from.perform(.send(to: "b", isLast: true), token: "move").verdict == .succeeded)
      #expect(try await to.perform(.install, token: "move").verdict == .succeeded)
      #expect(try to.listing() == from.listing())
    }
  }

  @Test("a copy without its last pass is not installed")
  func incomplete() async throws {
    try await withNodes { from, to in
      try from.shell("echo 1 > file")
      try to.shell("echo earlier > earlier")
      _ = try await from.perform(.send(to: "b", isLast: false), token: "move")
      #expect(try await to.perform(.install, token: "move").verdict == .failed)
      #expect(try to.shell("ls") == "earlier")
    }
  }

  @Test("a node takes data only from the sender, for the move and into the volume of its plan")
  func unexpected() async throws {
    try await withNodes { _, to in
      for (sender, token, source) in [
        ("c", "move", "shop_data"), ("a", "other", "shop_data"), ("a", "move", "/etc"),
      ] {
        await #expect(throws: VolumeError.self) {
          try await to.driver.receive(
            VolumeTransfer(token: token, source: source, isLast: true), from: sender,
            over: ByteLink(read: { nil }, write: { _ in }))
        }
      }
    }
  }
}
