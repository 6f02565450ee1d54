import Cluster
import Eventually
import Foundation
import Synchronization
import TestTraits
import Testing
import VolumeStore

@Suite("Backups of volumes with restic", .long, .serialized, .timed(.servers))
struct BackupTests {
  @Test("a restore in place brings back owners, modes, links and sparse files, and keeps what it replaces")
  func roundTrip() async throws {
    try await Node.with { node in
      try node.shell(oddFiles)
      let original = try node.listing()
      #expect(try await node.backUp().verdict == .succeeded)
      try node.shell("echo later > d/a")
      let later = try node.listing()
      let job = try node.job(.restore)
      let staged = try await node.perform(.restore(job), token: job.run.token)
      #expect(staged.origin?.stanza == "data-1", "\(staged.message.encoded)")
      #expect(try node.listing() == later)
      // The second time is that of a manager that was killed before it reported.
      for _ in 1...2 { #expect(try await node.perform(.install, token: job.run.token).verdict == .succeeded) }
      #expect(try node.listing() == original)
      #expect(try node.listing(of: "../_data.kept-\(job.run.token)") == later)
    }
  }

  @Test(
    "only the data that the log knows as the volume's is superseded by a restore", arguments: [true, false])
  func superseded(isAtHome: Bool) async throws {
    try await Node.with { node in
      try node.shell("echo 1 > file")
      _ = try await node.backUp()
      var job = try node.job(.restore)
      job.isAtHome = isAtHome
      #expect(try await node.perform(.restore(job), token: job.run.token).verdict == .succeeded)
      let marks = try node.shell("/usr/bin/python3 -c 'import os; print(os.listxattr(\".\"))'")
      #expect(marks.contains("trusted.tercet.superseded") == isAtHome)
    }
  }

  @Test("a last pass is a backup only after it is finished")
  func passes() async throws {
    try await Node.with { node in
      try node.shell("echo 1 > file")
      let job = try node.job(.backup)
      #expect(
        try await node.perform(.backUp(job, .first), token: job.run.token) == BackupOutcome(.succeeded, ""))
      try node.shell("echo 2 > file")
      #expect(try await node.perform(.backUp(job, .last), token: job.run.token).verdict == .succeeded)
      #expect(try await node.labels() == [])
      #expect(
        try await node.perform(.backUp(job, .finish), token: job.run.token).message.encoded.hasPrefix(
          "backup "))
      let beside = try node.job(.restore) { $0.request.copy = "" }
      _ = try await node.perform(.restore(beside), token: beside.run.token)
      #expect(try node.shell("cat ../_data.restored-\(beside.run.token)/file") == "2")
    }
  }

  @Test("a page that was dirty during one backup, and is written again, is in the next")
  func mappedWrites() async throws {
    try await Node.with { node in
      let mapped = try MappedFile(node.data + "/mapped")
      async let first = node.backUp()
      let snapshots = node.repository + "/_volumes/shop/data/snapshots"
      try await eventually("the file is copied", within: .seconds(120)) {
        mapped.write("1")
        return (try? FileManager.default.contentsOfDirectory(atPath: snapshots))?.isEmpty == false
      }
      mapped.write("2")
      #expect(try await first.verdict == .succeeded)
      #expect(try await node.backUp().warnings == [])
      let copy = try await node.restoreAnew().path
      #expect(try node.shell("cat \(copy)/mapped") == "2")
    }
  }

  @Test("a FileStorage is copied before its blobs, without its index and lock")
  func zodb() async throws {
    try await Node.with { node in
      try node.shell(
        "mkdir -p filestorage blobstorage/0x00; cd filestorage; for f in '' .lock .index; do echo x > Data.fs$f; done"
      )
      try node.shell("echo blob > blobstorage/0x00/1.blob")
      let made = try await node.backUp { $0.specification.procedure.profile = .zodb }
      #expect(made.verdict == .succeeded)
      let list =
        "RESTIC_PASSWORD='the passphrase' restic --no-cache -r \(node.repository)/_volumes/shop/data snapshots --json"
      #expect(try node.shell(list + " | grep -o 'part=[a-z]*'") == "part=filestorage\npart=files")
      let beside = try node.job(.restore) { $0.request.copy = "" }
      _ = try await node.perform(.restore(beside), token: beside.run.token)
      let files = try node.shell("cd ../_data.restored-*; find . -type f | sort")
      #expect(files == "./blobstorage/0x00/1.blob\n./filestorage/Data.fs")
    }
  }

  @Test("an emptied, a new and a missing volume make no backup, and none expires")
  func lostSource() async throws {
    try await Node.with { node in
      func backUp() async throws -> BackupOutcome {
        try await node.backUp {
          $0.specification.backup?.retention = 1
          $0.specification.backup?.isRetentionInDays = false
        }
      }
      #expect(try await backUp().verdict == .succeeded, "a volume that was always empty")
      try node.shell("echo 1 > file")
      #expect(try await backUp().verdict == .succeeded)
      let good = try await node.labels()
      #expect(good.count == 1)
      try node.shell("rm file")
      #expect(try await backUp().message.encoded.contains("the volume is empty"))
      try node.shell("cd ..; rmdir _data; mkdir _data; echo fresh > _data/file")
      #expect(try await backUp().verdict == .foreignRepository)
      try node.shell("cd ..; mv _data away")
      #expect(try await backUp().message.encoded.contains("has no volume shop_data"))
      _ = try await node.host.directory(ofVolume: Node.storage, creating: true)
      #expect(try await node.labels() == good)
    }
  }

  @Test("the backup that passed a drill outlasts the retention, and a failed check is damage")
  func drills() async throws {
    try await Node.with { node in
      func drill() async throws -> BackupOutcome {
        var job = try node.job(.drill) { $0.specification.procedure.check = ["check"] }
        var template = TaskTemplate(image: "web")
        template.mounts = [Node.storage]
        let service = ServiceName(stack: "shop", service: "web")
        let task = DesiredTask(id: TaskID(1), service: service, slot: 0, node: "a", revision: 1, attempt: 0)
        job.check = TaskLaunch(task: task, template: template, networks: ["none"], cluster: "c1")
        return try await node.perform(.restore(job), token: job.run.token)
      }
      try node.shell("echo 1 > file")
      _ = try await node.backUp()
      #expect(try await drill().verdict == .succeeded)
      #expect(node.host.commands.withLock { $0.ran.first?.first }?.contains("_data.incoming-") == true)
      let proven = try await node.labels()
      for _ in 1...2 {
        _ = try await node.backUp {
          $0.specification.backup?.retention = 1
          $0.specification.backup?.isRetentionInDays = false
        }
      }
      let labels = try await node.labels()
      #expect(labels.count == 2 && labels.first == proven.first)
      node.host.commands.withLock { $0.code = 3 }
      #expect(try await drill().verdict == .damaged)
    }
  }

  @Test("a restore from a repository that hangs ends, and leaves the volume alone")
  func stalledRestore() async throws {
    try await Node.with { source in
      try source.shell("echo 1 > file")
      _ = try await source.backUp()
      // Opening a named pipe waits for a writer.
      try source.shell(
        "for pack in \(source.repository)/_volumes/shop/data/data/*/*; do rm $pack; mkfifo $pack; done")
      try await Node.with(stallLimit: .seconds(3)) { node in
        try node.shell("echo 2 > file")
        let job = try node.job(.restore) { $0.specification.backup?.repository = source.repository }
        let outcome = try await node.perform(.restore(job), token: job.run.token)
        #expect(
          outcome.verdict == .failed
            && outcome.message.encoded.hasPrefix("restic has made no progress for 3 s"))
        #expect(try node.shell("cat file") == "2")
      }
    }
  }

  @Test("a backup whose FileStorage is a link is not restored through it")
  func linkedFileStorage() async throws {
    try await Node.with { node in
      try node.shell("echo outside > ../outside; echo inside > Data.fs")
      _ = try await node.backUp { $0.specification.procedure.profile = .zodb }
      // The snapshot that a swap during the first pass would leave.
      try node.shell(
        """
        export RESTIC_PASSWORD='the passphrase' RESTIC_REPOSITORY=\(node.repository)/_volumes/shop/data
        first=$(restic --no-cache snapshots --json --tag part=filestorage)
        restic --no-cache forget $(echo "$first" | grep -o '"id":"[0-9a-f]*' | cut -c7-)
        ln -sf \(node.data)/../outside Data.fs
        restic --no-cache backup --tag part=filestorage,$(echo "$first" | grep -o 'copy=[0-9a-z]*') Data.fs
        """)
      let job = try node.job(.drill)
      #expect(
        try await node.perform(.restore(job), token: job.run.token).message.encoded.hasSuffix(
          "not a regular file"))
      #expect(try node.shell("cat ../outside") == "outside")
    }
  }

  /// A socket stands for the growing file: it can report its end, and then have more.
  private static let growingFile = """
    import os, socket, subprocess, sys
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    restic = subprocess.Popen(["restic", "--no-cache", "backup", "--stdin"] + sys.argv[1:], stdin=theirs)
    for piece in [b"start", b"", b""] + [os.urandom(65534) + bytes(2) for _ in range(130)]: ours.send(piece)
    ours.close()
    sys.exit(restic.wait())
    """

  @Test("a file that grew while restic read it is restored without padding", arguments: [true, false])
  func grown(wasIdleBefore: Bool) async throws {
    try await Node.with { node in
      try node.shell("echo 1 > Data.fs; truncate -s 1M zeros")
      async let outcome = node.backUp { $0.specification.procedure.profile = .zodb }
      let repository = node.repository + "/_volumes/shop/data"
      try await eventually("the FileStorage is copied", within: .seconds(120)) {
        (try? FileManager.default.contentsOfDirectory(atPath: repository + "/snapshots"))?.isEmpty == false
      }
      try node.shell("touch zeros; truncate -s \(wasIdleBefore ? "9M" : "2") Data.fs")
      #expect(try await outcome.verdict == .succeeded)
      let time = wasIdleBefore ? "2020-01-02 03:04:05" : "2100-01-02 03:04:05"
      let saved = try node.shell(
        """
        export RESTIC_PASSWORD='the passphrase' RESTIC_REPOSITORY=\(repository)
        first=$(restic --no-cache snapshots --json --tag part=filestorage)
        restic --no-cache forget $(echo "$first" | grep -o '"id":"[0-9a-f]*' | cut -c7-) >/dev/null
        python3 -c '\(Self.growingFile)' --stdin-filename Data.fs --time '\(time)' \\
          --tag part=filestorage,$(echo "$first" | grep -o 'copy=[0-9a-z]*') >/dev/null
        restic --no-cache dump --tag part=filestorage latest /Data.fs | md5sum
        """)
      let beside = try node.job(.restore) { $0.request.copy = "" }
      let restored = try await node.perform(.restore(beside), token: beside.run.token)
      #expect(restored.verdict == .succeeded, "\(restored.message.encoded)")
      let found = try node.shell(
        "cd ../_data.restored-*; md5sum < Data.fs; date -r Data.fs '+%F %T'; wc -c < zeros")
      #expect(found == "\(saved)\n\(time)\n1048576")
    }
  }

  @Test("a large file whose name is not UTF-8 is not mistaken for another entry")
  func oddName() async throws {
    try await Node.with { node in
      try node.shell(
        #"n=$(printf 'a\377'); truncate -s 1M $n; touch -d tomorrow $n; mkfifo $(printf 'a\357\277\275')"#)
      #expect(try await node.backUp().verdict == .succeeded)
      let job = try node.job(.drill)
      #expect(try await node.perform(.restore(job), token: job.run.token).verdict == .succeeded)
    }
  }

  @Test("a backup succeeds while directories come, become links and go")
  func vanishingDirectories() async throws {
    try await Node.with { node in
      try node.shell("echo 1 > file")
      try await withThrowingDiscardingTaskGroup { group in
        group.addTask {
          while !Task.isCancelled {
            let paths = (1...200).map { "\(node.data)/d\($0)" }
            for path in paths { mkdir(path, 0o700) }
            for path in paths {
              _ = rmdir(path)
              _ = symlink("file", path)
            }
            for path in paths { unlink(path) }
            await Task.yield()
          }
        }
        defer { group.cancelAll() }
        for _ in 1...3 {
          // This writer cannot be frozen.
          let outcome = try await node.backUp { $0.specification.procedure.before = ["true"] }
          #expect(outcome.verdict == .succeeded, "\(outcome.message.encoded)")
        }
      }
    }
  }

  @Test("a read error is excused for a deleted or replaced entry, but not for one that was only written to")
  func excusedEntries() async throws {
    try await Node.with { node in
      try node.shell("echo 1 > written; mkdir deleted replaced")
      let began = Date()
      // File times come from a coarse clock.
      try node.shell("sleep 0.05; echo 2 >> written; rmdir deleted replaced; ln -s written replaced")
      let names = ["written", "deleted", "replaced", "replaced/child", String(repeating: "x", count: 300)]
      let excused = names.filter { ReadError.concernsVanishedEntry("\(node.data)/\($0)", since: began) }
      #expect(excused == ["deleted", "replaced", "replaced/child"])
    }
  }

  @Test("data from a snapshot is not backed up over later backups")
  func reverted() async throws {
    try await Node.with { node in
      try node.shell("echo 1 > file")
      _ = try await node.backUp()
      try node.shell("cp -a . ../snapshot; echo 2 > file")
      #expect(try await node.backUp().verdict == .succeeded)
      try node.shell("cd ..; rm -r _data; mv snapshot _data")
      #expect(try await node.backUp().verdict == .foreignRepository)
      #expect(try await node.labels().count == 2)
    }
  }

  @Test("a volume that was emptied and initialised again does not age its last large backup out")
  func shrunk() async throws {
    try await Node.with { node in
      var first: [String] = []
      for script in ["seq 10000 > file", "rm file; echo new > fresh", "echo newer > fresh"] {
        try node.shell(script)
        let outcome = try await node.backUp {
          $0.specification.backup?.retention = 1
          $0.specification.backup?.isRetentionInDays = false
        }
        #expect(outcome.verdict == .succeeded && outcome.message.encoded.contains("shrank") == !first.isEmpty)
        if first.isEmpty { first = try await node.labels() }
      }
      let labels = try await node.labels()
      #expect(labels.count == 2 && labels.first == first.first)
    }
  }

  @Test("a backup that would lack a mounted file system or the profile's FileStorage fails")
  func incomplete() async throws {
    try await Node.with { node in
      try node.shell("echo 1 > file; mkdir blobs; mount -t tmpfs tmpfs blobs")
      let mounted = try? await node.backUp()
      try node.shell("umount blobs")
      #expect(mounted?.message.encoded.hasPrefix("a backup would lack the file system") == true)
      let plain = try await node.backUp { $0.specification.procedure.profile = .zodb }
      #expect(plain.message.encoded.contains("finds no file named *.fs"))
    }
  }

  @Test("a restore that was killed between its two renames is completed, also behind a link")
  func interruptedInstall() async throws {
    try await Node.with { node in
      try node.shell("echo 1 > file; cd ..; mv _data real; ln -s real _data")
      _ = try await node.backUp()
      let job = try node.job(.restore)
      _ = try await node.perform(.restore(job), token: job.run.token)
      let storage = Mount(kind: .bind, source: node.data, target: "")
      try node.shell("echo 2 > file; cd ..; mv real real.kept-\(job.run.token)")
      #expect(try await node.perform(.install, on: storage, token: job.run.token).verdict == .succeeded)
      #expect(try node.shell("cat file ../real.kept-*/file") == "1\n2")
    }
  }

  @Test("only a restore on another node falls back to the previous history")
  func previousHistory() async throws {
    try await Node.with { node in
      try node.shell("echo 1 > file")
      _ = try await node.backUp()
      for target in [nil, "b"] {
        let job = try node.job(.restore) {
          $0.request.node = target
          $0.formerStanzas = ["data-1"]
          $0.specification.backup?.stanza = nil
        }
        let outcome = try await node.perform(.restore(job), token: job.run.token)
        #expect((outcome.verdict == .succeeded) == (target != nil), "\(outcome.message.encoded)")
      }
    }
  }

  @Test("a FileStorage that is replaced between the two passes, as by a pack, fails the backup")
  func packed() async throws {
    try await Node.with { node in
      try node.shell("echo 1 > file; echo 1 > Data.fs")
      async let outcome = node.backUp { $0.specification.procedure.profile = .zodb }
      // The second restic takes about a second to derive its key.
      let snapshots = node.repository + "/_volumes/shop/data/snapshots"
      try await eventually("the FileStorage is copied", within: .seconds(120)) {
        (try? FileManager.default.contentsOfDirectory(atPath: snapshots))?.isEmpty == false
      }
      try node.shell("echo 2 > Data.fs.pack; mv Data.fs Data.fs.old; mv Data.fs.pack Data.fs")
      let message = try await outcome.message.encoded
      #expect(message.hasPrefix("the FileStorage was packed or replaced"))
      #expect(try await node.labels() == [])
    }
  }

  @Test("`after` runs although `before` has failed, and no backup is made")
  func commands() async throws {
    try await Node.with { node in
      try node.shell("echo 1 > file")
      node.host.commands.withLock { $0.code = 7 }
      let outcome = try await node.backUp {
        $0.specification.procedure.before = ["lock"]
        $0.specification.procedure.after = ["unlock"]
      }
      #expect(outcome.message.encoded.hasPrefix("the command `before` ended with code 7"))
      #expect(node.host.commands.withLock { $0.ran } == [["lock"], ["unlock"]])
      #expect(try await node.labels() == [])
    }
  }

  @Test(
    "a missing directory, a wrong passphrase and another volume's backups are named, and nothing is written")
  func repositories() async throws {
    try await Node.with { node in
      try node.shell("echo 1 > file")
      _ = try await node.backUp()
      let before = try node.listing(of: node.repository)
      let missing = try await node.backUp { $0.specification.backup?.repository = node.root + "/unmounted" }
      #expect(missing.message.encoded.contains("unmounted does not exist"))
      let wrong = try await node.backUp { $0.specification.backup?.passphrase = "another one" }
      #expect(wrong.message.encoded.hasPrefix("the passphrase does not open"))
      let foreign = try await node.backUp {
        $0.ownsRepository = false
        $0.specification.backup?.stanza = "data-2"
      }
      #expect(foreign.verdict == .foreignRepository && !foreign.message.encoded.contains("--in-place"))
      try node.shell("cd ..; mv _data away; mkdir _data")
      let fresh = try await node.backUp {
        $0.ownsRepository = false
        $0.specification.backup?.stanza = "data-2"
      }
      #expect(fresh.verdict == .foreignRepository && fresh.message.encoded.contains("--in-place"))
      #expect(try node.listing(of: node.repository) == before)
    }
  }
}
