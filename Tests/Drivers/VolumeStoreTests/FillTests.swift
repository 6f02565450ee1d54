import Cluster
import Eventually
import Foundation
import Synchronization
import TestTraits
import Testing
import VolumeStore

@Suite("Filling a shared volume", .long, .serialized, .timed(.servers))
struct FillTests {
  private static let oddNames = #"""
    echo 1 >'#a b'; echo 2 >./-n; echo 3 >"$(printf 'new\nline')"; echo 4 >"$(printf 'not\377utf8')"; echo 5 >'d/*'
    """#

  /// A file that has changed in the last two seconds is copied again by every pass.
  private func waitUntilSettled(_ node: Node) async throws {
    try await eventually("the files are old") { try node.shell("find . -newerct '2.2 seconds ago'").isEmpty }
  }

  private func expectPublishedCopy(_ node: Node, _ place: SourceLocation = #_sourceLocation) throws {
    #expect(try node.description(of: node.shared + "/volume") == node.description(), sourceLocation: place)
  }

  @Test(
    "the copy has everything but Tercet's marks, and the local volume is only read",
    arguments: SharedFileSystem.allCases)
  func copy(to fileSystem: SharedFileSystem) async throws {
    try await Node.with(fileSystem) { node in
      try node.shell(oddFiles + "\n" + Self.oddNames)
      try node.shell(
        #"python3 -c 'import os; [os.setxattr(p, n, b"1") for p in (".", "d/a") for n in ("trusted.tercet.x", "trusted.y")]'"#
      )
      let before = try node.shell("find . -printf '%p %C@\\n'")
      try await node.fill("t", isLast: false)
      #expect(try node.sharedNames() == ["incoming"])
      try await node.fill("t", isLast: true)
      #expect(try node.sharedNames() == ["origin", "volume"])
      try expectPublishedCopy(node)
      #expect(try node.shell("find . -printf '%p %C@\\n'") == before)
      let attributes = try node.shell(
        "cd \(node.shared)/volume; python3 -c 'import os; print(os.listxattr(\".\"), os.listxattr(\"d/a\"))'")
      #expect(attributes == "['trusted.y'] ['trusted.y']")
      if fileSystem == .memory { #expect(try node.listing(of: node.shared + "/volume") == node.listing()) }
    }
  }

  @Test(
    "the last pass finds every change, and leaves the other copies alone",
    arguments: SharedFileSystem.allCases)
  func changes(to fileSystem: SharedFileSystem) async throws {
    try await Node.with(fileSystem) { node in
      try node.shell(
        """
        mkdir one two gone quiet was-directory; echo 1 >one/f; echo 2 >two/f; echo same >quiet/same; echo old >quiet/edited
        touch gone/f was-file was-directory/f; echo l >linked; ln linked parted; echo j >joined; ln -s \(node.root) was-link
        touch -d 2020-01-01 one/f two/f quiet/edited
        """)
      let mapped = try MappedFile(node.data + "/mapped")
      mapped.write("a")
      try await waitUntilSettled(node)
      try await node.fill("t", isLast: false)
      let untouched = try node.shell("stat -c '%i %z' \(node.shared)/incoming/quiet/same")
      mapped.write("b")
      try node.shell(
        """
        echo new >quiet/edited; touch -d 2020-01-01 quiet/edited; mv one swap; mv two one; mv swap two
        rm -r gone was-file was-directory was-link parted; mkdir was-file was-link; touch was-directory was-link/escaped
        echo p >parted; ln joined two/joined; chown 7:8 .
        """)
      try await node.fill("t", isLast: true)
      try expectPublishedCopy(node)
      #expect(try node.shell("stat -c '%i %z' \(node.shared)/volume/quiet/same") == untouched)
      #expect(!FileManager.default.fileExists(atPath: node.root + "/escaped"))
    }
  }

  @Test("the first pass tolerates files that come and go")
  func vanishing() async throws {
    try await Node.with(.memory) { node in
      try node.shell(
        """
        touch ../busy; { while test -e ../busy; do mkdir -p t/u; seq 50 | (cd t/u; xargs touch); rm -r t; done; touch ../idle; } \
        >/dev/null 2>&1 &
        """)
      defer { _ = try? node.shell("rm -f ../busy") }
      for _ in 1...10 { try await node.fill("t", isLast: false) }
      try node.shell("rm ../busy")
      try await eventually("the writer has ended") {
        FileManager.default.fileExists(atPath: node.data + "/../idle")
      }
      try await node.fill("t", isLast: true)
      try expectPublishedCopy(node)
    }
  }

  @Test(
    "a step can be interrupted at any moment, and repeated after its end",
    arguments: SharedFileSystem.allCases)
  func interrupted(on fileSystem: SharedFileSystem) async throws {
    try await Node.with(fileSystem) { node in
      try node.shell(oddFiles + "\nfor n in $(seq 40); do head -c 50000 /dev/urandom >d/$n; done")
      try await waitUntilSettled(node)
      for isLast in [false, true] {
        var step = node.fillStep("t", isLast: isLast)
        var patience = Swift.Duration.zero
        while node.outcome(of: step) == nil {
          step = node.fillStep("t", isLast: isLast)
          await node.begin(step)
          patience += max(.milliseconds(15), patience / 4)
          try await Task.sleep(for: patience)
        }
        #expect(
          node.outcome(of: step)?.verdict == .succeeded, "\(node.outcome(of: step)?.message.encoded ?? "")")
      }
      try expectPublishedCopy(node)
      try node.shell("echo written >\(node.shared)/volume/later")
      try await node.fill("t", isLast: true)
      #expect(try node.sharedNames() == ["origin", "volume"])
      #expect(try node.shell("cat \(node.shared)/volume/later") == "written")
    }
  }

  @Test("a later attempt trusts no earlier copy, and keeps what an earlier attempt has published")
  func laterAttempt() async throws {
    try await Node.with(.memory) { node in
      try node.shell("echo 1 >f; touch -d 2020-01-01 f")
      try await node.fill("first", isLast: true)
      try node.shell("echo 2 >f; touch -d 2020-01-01 f")
      try await node.fill("second", isLast: false)
      try node.shell("echo 3 >f; touch -d 2020-01-01 f")
      try await node.fill("third", isLast: false)
      #expect(try node.shell("cat \(node.shared)/volume/f") == "1")
      try await node.fill("third", isLast: true)
      try expectPublishedCopy(node)
      #expect(try node.sharedNames() == ["kept-third", "origin", "volume"])
      #expect(try node.shell("cat \(node.shared)/kept-third/f") == "1")
    }
  }

  @Test(
    "other files fail a live origin before its services stop, and stay", arguments: [nil, "c2 shop_data"])
  func otherFiles(from other: String?) async throws {
    try await Node.with(.memory) { node in
      try await node.fill("theirs", isLast: true, origin: other)
      try node.shell("echo mine >f")
      for isLast in [false, true] {
        let outcome = try await node.perform(node.fillStep("t", isLast: isLast))
        #expect(outcome.verdict == .failed && outcome.message.encoded.contains("another `name:`"))
      }
      try await node.fill("t", isLast: true, origin: nil)
      #expect(try node.shell("ls -A \(node.shared)/volume").isEmpty)
      #expect(try !node.sharedNames().contains("incoming"))
    }
  }

  @Test("a marker vouches only for the directory that it was written for")
  func staleMarker() async throws {
    try await Node.with(.memory) { node in
      try await node.fill("t", isLast: true)
      try node.shell("cd \(node.shared); mv volume incoming; mkdir volume")
      #expect(try await node.perform(node.fillStep("t", isLast: true)).verdict == .failed)
    }
  }

  @Test("without a local volume an unfinished copy is kept, and no empty volume takes its place")
  func unfinished() async throws {
    try await Node.with(.memory) { node in
      try node.shell("mkdir \(node.shared)/incoming; touch \(node.shared)/incoming/left")
      try await expectFailure(
        of: node.fillStep("t", isLast: true, origin: nil, storage: []), on: node, saying: "an unfinished copy"
      )
      #expect(try node.shell("cd \(node.shared); find * -printf '%p,'") == "incoming,incoming/left,")
    }
  }

  @Test(
    "without a local volume the shared one begins empty, as a new one in Docker", arguments: [false, true])
  func empty(isNamed: Bool) async throws {
    try await Node.with(.memory) { node in
      try node.shell("mkdir -m 700 \(node.shared)/incoming")
      let storage = isNamed ? [Mount(storageNamed: "never_created")] : []
      #expect(
        try await node.perform(node.fillStep("t", isLast: true, origin: nil, storage: storage)).verdict
          == .succeeded)
      #expect(try node.shell("cd \(node.shared); find * -printf '%p %U:%G %m'") == "volume 0:0 755")
      #expect(try node.shell("ls ../..") == "shop_data")
    }
  }

  private func expectFailure(
    of step: VolumeStep, on node: Node, saying words: String, _ place: SourceLocation = #_sourceLocation
  ) async throws {
    let outcome = try await node.perform(step)
    #expect(outcome.verdict == .failed, sourceLocation: place)
    #expect(outcome.message.encoded.contains(words), "\(outcome.message.encoded)", sourceLocation: place)
    #expect(try !node.sharedNames().contains("volume"), sourceLocation: place)
  }

  @Test("nothing is published from the wrong data, or onto a bare mount point")
  func wrongPlaces() async throws {
    try await Node.with(.memory) { node in
      var step = node.fillStep("t", isLast: true)
      step.proofs = [VolumeProof(source: "shop_data", key: 1, isHome: true, oldest: 5, epoch: 5)]
      try await expectFailure(of: step, on: node, saying: "shop_data")
      try node.shell("umount \(node.shared)")
      try await expectFailure(of: node.fillStep("t", isLast: true), on: node, saying: "its mount has ended")
      #expect(try node.sharedNames().isEmpty)
    }
  }

  @Test("the last pass refuses while a container writes to the local volume")
  func writer() async throws {
    try await Node.with(.memory) { node in
      node.host.users.withLock { $0 = ["editor"] }
      try await node.fill("t", isLast: false)
      try await expectFailure(
        of: node.fillStep("t", isLast: true), on: node, saying: "editor still uses shop_data")
    }
  }

  @Test("a database without room fails the first pass, before the copy if its disk is known")
  func room() async throws {
    try await Node.with(.memory) { node in
      try node.shell("head -c 50M /dev/urandom >large")
      try await expectFailure(of: node.fillStep("t", isLast: false), on: node, saying: "disks have room")
      await node.driver.measureDatabases { _ in [DatabaseDisk(node: "b", freeBytes: 300 << 20)] }
      try await expectFailure(
        of: node.fillStep("u", isLast: false), on: node, saying: "disk on node b has only 300 MiB free")
      #expect(try node.shell("ls -A \(node.shared)/incoming").isEmpty)
    }
  }

  @Test("an ACL that JuiceFS cannot store fails the first pass")
  func accessControlList() async throws {
    try await Node.with(.juiceFS) { node in
      // The kernel's format, with an entry for user 7.
      let list =
        "02000000" + "01000600ffffffff0200060007000000" + "04000400ffffffff10000600ffffffff20000400ffffffff"
      try node.shell(
        #"touch f; python3 -c 'import os; os.setxattr("f", "system.posix_acl_access", bytes.fromhex("\#(list)"))'"#
      )
      try await expectFailure(
        of: node.fillStep("t", isLast: false), on: node, saying: "cannot store a file's ACL")
    }
  }
}
