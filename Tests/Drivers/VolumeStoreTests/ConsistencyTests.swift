import Cluster
import Eventually
import Foundation
import TestTraits
import Testing
import VolumeStore

@Suite("Consistent backups of volumes whose files change", .long, .serialized, .timed(.servers))
struct ConsistencyTests {
  /// So many that the volume is not copied whole.
  private static let manyFiles = "mkdir -p cold/inner; (cd cold/inner; seq 5100 | xargs touch)"

  /// Each round writes its number in five ways, in this order.
  private static let counter = """
    written, mapped = (os.open(name, os.O_RDWR | os.O_CREAT) for name in ("written", "mapped"))
    os.ftruncate(mapped, 8)
    page = mmap.mmap(mapped, 8)
    log = open("log", "ab", buffering=0)
    log.write(b"start\\n" * 400_000)
    os.makedirs("names/00000000")
    for n in itertools.count(1):
        text = b"%08d" % n
        os.pwrite(written, text, 0)
        page[:] = text
        log.write(text + b"\\n")
        with open("new", "wb") as new: new.write(text)
        os.rename("new", "replaced")
        os.rename(b"names/%08d" % (n - 1), b"names/" + text)
        if n == 1: ready()
        time.sleep(0.0005)
    """

  private func expectOneRound(in copy: String, on node: Node) throws {
    let script =
      "cd \(copy); cat written; echo; cat mapped; echo; tail -n 1 log; cat replaced; echo; ls names"
    let numbers = try node.shell(script).split(separator: "\n").compactMap { Int($0) }
    try #require(numbers.count == 5)
    #expect(numbers == numbers.sorted(by: >) && numbers[0] - numbers[4] <= 1, "\(numbers)")
    #expect(try node.shell("wc -l <\(copy)/log") == "\(400_000 + numbers[2])")
  }

  private func parts(on node: Node) throws -> [Substring] {
    let restic = "RESTIC_PASSWORD='the passphrase' restic --no-cache -r \(node.repository)/_volumes/shop/data"
    return try node.shell("\(restic) snapshots --json | grep -o 'part=[a-z]*' | cut -c6-").split(
      separator: "\n")
  }

  /// Runs the script after the pass has taken its baseline, which it shows by marking the volume.
  private func backUp(_ node: Node, during script: String) async throws -> BackupOutcome {
    async let outcome = node.backUp()
    let wait = "import os, time\nwhile not os.listxattr(\".\"): time.sleep(0.005)"
    try node.shell("timeout 120 /usr/bin/python3 -c '\(wait)'; \(script)")
    return try await outcome
  }

  @Test(
    "files that are written, mapped, appended to, replaced and renamed are from one instant",
    arguments: Container.hierarchies, [false, true])
  func oneInstant(hierarchy: String, isLarge: Bool) async throws {
    try await Node.with { node in
      if isLarge { try node.shell(Self.manyFiles) }
      try await Container.run(Self.counter, on: node, in: hierarchy) { _ in
        for _ in 1...2 {
          let outcome = try await node.backUp()
          #expect(
            outcome.message.encoded.contains("its writers were frozen for"), "\(outcome.message.encoded)")
          let copy = try await node.restoreAnew().path
          try expectOneRound(in: copy, on: node)
          if isLarge { #expect(try node.listing(of: copy + "/cold") == node.listing(of: "cold")) }
        }
      }
      #expect(try parts(on: node) == (isLarge ? ["base", "frozen", "base", "frozen"] : ["files", "files"]))
      #expect(try node.shell("ls .. | grep -c frozen || true") == "0")
    }
  }

  @Test("a tmpfs, whose times hide mapped writes, is copied at one instant")
  func inMemory() async throws {
    try await Node.with { node in
      try node.shell("mount -t tmpfs tmpfs .")
      defer { _ = try? node.shell("umount --lazy \(node.data)") }
      let program = """
        files = [os.open(name, os.O_RDWR | os.O_CREAT) for name in "az"]
        for file in files: os.ftruncate(file, 8)
        pages = [mmap.mmap(file, 8) for file in files]
        for n in itertools.count():
            for page in pages: page[:] = b"%08d" % n
            if n == 0: ready()
            time.sleep(0.0001)
        """
      try await Container.run(program, on: node) { _ in
        let message = try await node.backUp().message.encoded
        #expect(message.contains("its writers were frozen for"), "\(message)")
      }
      let copy = try await node.restoreAnew().path
      #expect(["0", "1"].contains(try node.shell("cd \(copy); expr $(cat a) - $(cat z) || true")))
    }
  }

  @Test(
    "files that change once need no freeze, and keep their links, holes, owners and attributes",
    arguments: [false, true])
  func fidelity(isLarge: Bool) async throws {
    try await Node.with { node in
      try node.shell(oddFiles + "; mkdir -p gone/inner moved kind; echo 1 | tee gone/inner/f moved/f other")
      if isLarge { try node.shell(Self.manyFiles) }
      let attribute = "/usr/bin/python3 -c 'import os; os.setxattr(\"d/a\", \"user.x\", b\"y\")'"
      let outcome = try await backUp(
        node,
        during: """
          echo b >d/a; chmod 4755 d/a; \(attribute); echo start 1<>sparse; rm -r gone link pipe kind other
          mv moved d/moved; ln -s d link; mkfifo pipe; ln -s /etc kind; mkdir other; echo 1 >$(printf 'a\\377')
          """)
      #expect(outcome.verdict == .succeeded, "\(outcome.message.encoded)")
      #expect(try parts(on: node) == (isLarge ? ["base", "frozen"] : ["files"]))
      let copy = try await node.restoreAnew().path
      #expect(try node.listing(of: copy) == node.listing())
      let times = "find . -mindepth 1 -type d -printf '%p %T@\\n' | sort"
      #expect(try node.shell("cd \(copy); \(times)") == node.shell(times))
      let read = "/usr/bin/python3 -c 'import os; print(os.getxattr(\"\(copy)/hard\", \"user.x\"))'"
      #expect(try node.shell(read) == "b'y'")
    }
  }

  @Test("files that are only added or appended to cause no freeze and no local copy")
  func appended() async throws {
    try await Node.with { node in
      try node.shell(Self.manyFiles)
      let program = """
        log = open("log", "ab", buffering=0)
        for n in itertools.count():
            log.write(b"%d\\n" % n)
            os.makedirs(f"uploads/{n % 50}", exist_ok=True)
            with open(f"uploads/{n % 50}/{n} [*]", "wb") as upload: upload.write(os.urandom(2000))
            if n == 0: ready()
            time.sleep(0.02)
        """
      try await Container.run(program, on: node) { _ in
        let outcome = try await node.backUp()
        #expect(outcome.verdict == .succeeded && !outcome.message.encoded.contains("frozen"))
      }
      #expect(try parts(on: node) == ["files"])
    }
  }

  @Test(
    "a file that grows and is rewritten causes a freeze, also if the pass saw it begin",
    arguments: [false, true])
  func growing(isNew: Bool) async throws {
    try await Node.with { node in
      try node.shell("echo 1 > file")
      let program = """
        if \(isNew ? "True" : "False"):
            ready()
            while not os.listxattr("."): time.sleep(0.001)
        file = os.open("grows", os.O_RDWR | os.O_CREAT)
        for n in itertools.count(1):
            for offset in 8 * n, 0: os.pwrite(file, b"%08d" % n, offset)
            if n == 1: ready()
            time.sleep(0.002)
        """
      try await Container.run(program, on: node) { _ in
        let message = try await node.backUp().message.encoded
        #expect(message.contains("its writers were frozen for"), "\(message)")
      }
    }
  }

  @Test(
    "a backup that a freeze cannot make consistent fails, and is used only by its label",
    arguments: [false, true])
  func unproven(isWriterKnown: Bool) async throws {
    try await Node.with { node in
      func backUp() async throws -> BackupOutcome {
        try await node.backUp {
          $0.specification.backup?.retention = 1
          $0.specification.backup?.isRetentionInDays = false
        }
      }
      try node.shell("echo good > state")
      let good = try #require(try await backUp().label)
      let program = """
        file = os.open("busy", os.O_RDWR | os.O_CREAT)
        os.write(file, os.urandom(100 << 20))
        page = mmap.mmap(file, 8)
        ready()
        for n in itertools.count(): page[:] = b"%08d" % n; time.sleep(0.0001)
        """
      try await Container.run(program, on: node, isKnown: isWriterKnown, tolerance: .milliseconds(2)) { _ in
        let outcome = try await backUp()
        let cause = isWriterKnown ? "within the freeze of 2 ms" : "\"/busy\" kept changing"
        #expect(outcome.verdict == .failed)
        for words in ["kept as unproven", cause, "`before`", "`stop: true`", "`profile`"] {
          #expect(outcome.message.encoded.contains(words))
        }
      }
      let labels = try await node.labels()
      try #require(labels.count == 2 && labels[0] == good)
      let latest = try await node.restoreAnew()
      #expect(latest.outcome.origin?.label == good)
      #expect(latest.outcome.warnings.first?.encoded.contains("\(labels[1]) is unproven") == true)
      let named = try await node.restoreAnew { $0.run.request.label = labels[1] }
      #expect(named.outcome.origin?.label == labels[1])
      #expect(named.outcome.warnings.first?.encoded.contains("may be corrupt") == true)
      for label in [nil, labels[1]] {
        let drill = try node.job(.drill) { $0.request.label = label }
        #expect(
          try await node.perform(.restore(drill), token: drill.run.token).label == (label == nil ? good : nil)
        )
      }
    }
  }

  @Test("the processes thaw at the limit, while the daemon is still busy", arguments: Container.hierarchies)
  func limit(hierarchy: String) async throws {
    try await Node.with { node in
      let program = "ready()\nwhile True: open('log', 'a').write('x'); time.sleep(0.001)"
      try await Container.run(program, on: node, in: hierarchy) { container in
        let freezer = Freezer(containers: [container.group], token: "1")
        let (result, length) = await freezer.whileFrozen(atMost: .seconds(2)) { deadline in
          let state = "cd \(container.group)/tercet-freeze-1; cat freezer.state cgroup.events 2>&- || true"
          try await eventually("it is frozen") { try node.shell(state).contains(/FROZEN|frozen 1/) }
          let size = try node.shell("cat log 2>&- | wc -c")
          try await eventually("it writes again") { try node.shell("cat log 2>&- | wc -c") != size }
          return ContinuousClock.now - deadline
        }
        let delay = try result.get()
        #expect(delay > .milliseconds(-500))
        #expect((.seconds(2) ..< .seconds(3)).contains(length))
      }
    }
  }
}
