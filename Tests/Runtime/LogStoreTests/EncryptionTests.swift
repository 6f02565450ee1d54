import Foundation
import LogStore
import Raft
import TestTraits
import Testing

/// Stands in for the daemon's AES key, which `StorageKeyTests` covers.
private struct MaskKey: StoreKey, StoreCipher {
  var mask: UInt8 = 0xa5

  func makeDataKey() -> (wrapped: [UInt8], cipher: any StoreCipher) { ([mask], self) }
  func unwrap(_ wrapped: [UInt8]) -> (any StoreCipher)? { wrapped == [mask] ? self : nil }
  func encrypt(_ bytes: [UInt8]) -> [UInt8] { [mask] + bytes.map { $0 ^ mask } }
  func decrypt(_ bytes: [UInt8]) -> [UInt8]? {
    bytes.first == mask ? bytes.dropFirst().map { $0 ^ mask } : nil
  }
}

@Suite("Encryption", .timed(.blocking))
struct EncryptionTests {
  private func hasPlaintext(_ directory: String) -> Bool {
    let image = DirectoryImage(of: directory)
    let bytes = Data((image.database ?? []) + (image.writeAheadLog ?? []))
    return ["command ", "state after"].contains { bytes.range(of: Data($0.utf8)) != nil }
  }

  private func restored(_ directory: String) async throws -> Restored {
    let session = try Session(directory, key: MaskKey())
    await session.store.close()
    return session.restored
  }

  /// A plain log with compacted entries in its free pages.
  private func fill(_ directory: String) async throws -> Restored {
    let session = try Session(directory)
    await session.write(Write(id: 1, entries: entries(1...60, size: 9_000), hardState: HardState(term: 1)))
    await session.write(Write(id: 2, snapshot: snapshot(50), compactThrough: 45))
    await session.store.close()
    return try await reopened(directory)
  }

  @Test("a new log is encrypted from its first write, and opens with its key alone")
  func new() async throws {
    let directory = try TemporaryDirectory()
    let session = try Session(directory.path, key: MaskKey())
    await session.write(Write(id: 1, entries: entries(1...5), hardState: HardState(term: 1)))
    await session.write(Write(id: 2, snapshot: snapshot(3)))
    #expect(!hasPlaintext(directory.path))
    await session.store.close()
    let found = try await restored(directory.path)
    #expect(found.entries == entries(1...5) && found.snapshot == snapshot(3))
    let wrong = LogStoreError.wrongKey(file: directory.path + "/raft.sqlite")
    #expect(await refusal(directory.path) == wrong)
    #expect(throws: wrong) { try Session(directory.path, key: MaskKey(mask: 1)) }
  }

  @Test("a plain log stays plain until it is told, then keeps its content and loses all plaintext")
  func conversion() async throws {
    let directory = try TemporaryDirectory()
    let before = try await fill(directory.path)
    #expect(try await restored(directory.path) == before && hasPlaintext(directory.path))
    #expect(await refusal(directory.path) == nil)

    let session = try Session(directory.path, key: MaskKey())
    session.store.encrypt()
    #expect(await session.write(Write(id: 1, entries: entries(61...62))) == .stored(through: 1))
    #expect(!hasPlaintext(directory.path))
    // As after a crash of the process.
    let copy = try TemporaryDirectory()
    try DirectoryImage(of: directory.path).write(to: copy.path)
    await session.store.close()
    for path in [directory.path, copy.path] {
      let after = try await restored(path)
      #expect(after.entries == before.entries + entries(61...62))
      #expect(after.snapshot == before.snapshot && after.hardState == before.hardState)
    }
  }
}
