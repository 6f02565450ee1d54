import Cluster
import Foundation
import TestTraits
import Testing
import VolumeStore

@Suite("Damaged repositories of volumes", .long, .serialized, .timed(.servers))
struct DamageTests {
  enum Damage: CaseIterable {
    case dataPack, missingPack, treePack, index, snapshot

    /// The files that a salvage restores.
    var intact: String {
      switch self {
      case .dataPack, .missingPack: "./new\n./old/a"
      case .treePack: "./new"
      case .index, .snapshot: "./new\n./old/a\n./old/a: timeout\n./old/twin"
      }
    }

    /// Lists the repository's files to damage, while it has one backup.
    var victims: String {
      switch self {
      case .dataPack, .missingPack: "ls -S data/*/* | head -1"
      case .treePack: "ls -S data/*/* | tail -1"
      case .index: "ls index/*"
      case .snapshot: "ls snapshots/*"
      }
    }
  }

  private func flipBit(in file: String) throws {
    var bytes = try Data(contentsOf: URL(fileURLWithPath: file))
    bytes[40] ^= 1
    try bytes.write(to: URL(fileURLWithPath: file))
  }

  @Test(
    "a drill finds damage despite the cache, a salvage takes the rest, and the next backup is whole",
    arguments: Damage.allCases)
  func damaged(_ damage: Damage) async throws {
    try await Node.with { node in
      let repository = node.repository + "/_volumes/shop/data"
      // The file has several pieces. It must not count as changed during the backup, so that both share its tree.
      try node.shell("mkdir old; cd old; touch a; head -c 9M /dev/urandom > twin; ln twin 'a: timeout'")
      if damage == .treePack { try node.shell("sleep 2.1") }
      _ = try await node.backUp()
      let victim = try repository + "/" + node.shell("cd \(repository); \(damage.victims)")
      try node.shell("echo new > new")
      _ = try await node.backUp()
      if damage == .missingPack {
        // As a full backup of the previous release left it. restic 0.14 waits a minute for a pack that is still indexed.
        try node.shell(
          "rm \(victim); RESTIC_PASSWORD='the passphrase' restic --no-cache -r \(repository) rebuild-index 2>&1"
        )
      } else {
        try flipBit(in: victim)
        let job = try node.job(.drill)
        let drill = try await node.perform(.restore(job), token: job.run.token)
        #expect(drill.verdict == .damaged, "\(drill.message.encoded)")
      }
      let salvage = try await node.restoreAnew { $0.run.request.salvages = true }
      try #require(salvage.outcome.verdict == .succeeded, "\(salvage.outcome.message.encoded)")
      #expect(try node.shell("cd \(salvage.path); find . -type f | LC_ALL=C sort") == damage.intact)
      let warning = salvage.outcome.warnings.map(\.encoded).joined()
      switch damage {
      case .dataPack, .missingPack: #expect(warning.hasSuffix(#": "/old/a: timeout", "/old/twin""#))
      case .treePack: #expect(warning.hasSuffix(#": "/old/""#))
      case .snapshot: #expect(warning.contains("is damaged, and may be a later backup"))
      case .index: #expect(warning.isEmpty)
      }
      // Without the cache, a backup meets the other kinds by itself.
      try node.shell("rm -rf \(node.root)/driver/cache")
      if damage == .index { try flipBit(in: node.shell("ls \(repository)/index/* | head -1")) }
      let isMended = damage == .index || damage == .missingPack
      let next = try await node.backUp {
        $0.request.isFull = damage == .dataPack
        guard damage == .dataPack else { return }
        $0.specification.backup?.retention = 1
        $0.specification.backup?.isRetentionInDays = false
      }
      #expect(next.verdict == .succeeded && next.warnings.count == (isMended ? 0 : 1), "\(next)")
      if damage == .dataPack { #expect(try node.shell("find \(repository)/data -type f") == "") }
      let whole = try await node.restoreAnew()
      #expect(whole.outcome.warnings == [])
      #expect(try node.listing(of: whole.path) == node.listing())
    }
  }

  @Test("a pack that has lost its last byte still restores after a full backup and a salvage")
  func truncatedPack() async throws {
    try await Node.with { node in
      let repository = node.repository + "/_volumes/shop/data"
      try node.shell("head -c 100k /dev/urandom > file")
      _ = try await node.backUp()
      let original = try node.listing()
      let label = try await node.labels().first
      try node.shell("echo other > file; cd \(repository); truncate -s -1 $(\(Damage.dataPack.victims))")
      let index = try node.listing(of: repository + "/index")
      #expect(try await node.backUp { $0.request.isFull = true }.warnings.count == 1)
      let copy = try await node.restoreAnew {
        $0.run.request.label = label
        $0.run.request.salvages = true
      }
      #expect(try node.listing(of: copy.path) == original)
      #expect(try node.listing(of: repository + "/index") == index)
    }
  }

  @Test("a prune that meets a bad tree names the damage, and succeeds once the pack is intact again")
  func failedPrune() async throws {
    try await Node.with { node in
      let repository = node.repository + "/_volumes/shop/data"
      try node.shell("echo 1 > file")
      _ = try await node.backUp()
      let tree = try node.shell(
        """
        cd \(repository); ls data/*/* > ../known
        RESTIC_PASSWORD='the passphrase' restic --no-cache -r . backup \(node.data)/file >/dev/null
        ls data/*/* | grep -vxFf ../known
        """)
      try flipBit(in: "\(repository)/\(tree)")
      let failed = try await node.backUp {
        $0.specification.backup?.retention = 1
        $0.specification.backup?.isRetentionInDays = false
      }
      #expect(failed.warnings.map(\.encoded).joined().contains("the repository is damaged"), "\(failed)")
      try flipBit(in: "\(repository)/\(tree)")
      let next = try await node.backUp()
      #expect(next.verdict == .succeeded && next.warnings == [], "\(next)")
    }
  }
}
