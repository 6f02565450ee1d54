internal import Foundation
internal import ProgramRunner
internal import Synchronization

// restic tells damage from other failures only in words. These are from the sources of 0.14 to 0.18.
extension Restic {
  static func meansDamage(_ text: String) -> Bool {
    [
      "ciphertext verification failed", "invalid data returned", "wrong data returned",
      "not found in repository",
      "not found in index", "Unknown blob", "Pack ID does not match",
    ]
    .contains { text.contains($0) }
  }

  static func meansOutage(_ text: String) -> Bool {
    let text = text.lowercased()
    return [
      "dial tcp", "timeout", "connection re", "permission denied", "access denied", "not permitted",
      "read-only file",
      "no space left",
    ]
    .contains { text.contains($0) }
  }

  /// Replaces damaged or missing index files, and drops missing packs from the index. It changes no pack.
  func rebuildIndex() async throws { try await change(["rebuild-index"]) }

  /// Checks the indexes, snapshots and trees, as far as the cache lacks them.
  func isDamaged(readingData: Bool) async throws -> Bool {
    struct Found: Error {}
    let check = program(["check", "--with-cache"] + (readingData ? ["--read-data"] : []))
    let outage = Mutex(String?.none)
    do {
      let ending = try await unlocking {
        try await run(
          check,
          errorLine: { line in
            // A second attempt may read the right bytes.
            guard !line.contains("retrying after") else { return }
            if Self.meansDamage(line) { throw Found() }
            if Self.meansOutage(line) { outage.withLock { $0 = line } }
          })
      }
      if ending.code == 0 { return false }
      let cause = outage.withLock { $0 }
      guard cause == nil,
        ["contains errors", "LoadIndex returned errors"].contains(where: { ending.message.contains($0) })
      else { throw failure("check", ending, cause: cause) }
      return true
    } catch is Found {
      return true
    }
  }

  /// The files of a snapshot, such as `/Data.fs`, with a piece that the index lacks.
  func unindexedFiles(in snapshot: String) async throws -> Set<String> {
    struct Match: Decodable { let path: String }
    let missing = Mutex(Set<String>())
    let suffix = " not found in index"
    // After any other failure of these commands, the restore fails too.
    _ = try await run(
      program(["check", "--with-cache", "--no-lock"]),
      errorLine: { line in
        let blob = String(line.dropLast(suffix.count).suffix(64))
        if line.hasSuffix(suffix), blob.allSatisfy(\.isHexDigit) { missing.withLock { _ = $0.insert(blob) } }
      })
    let blobs = missing.withLock { Array($0) }
    var files = Set<String>()
    for start in stride(from: 0, to: blobs.count, by: 5_000) {
      let find =
        ["find", "--no-lock", "--json", "--snapshot", snapshot, "--blob"] + blobs[start...].prefix(5_000)
      // Lines about unreadable trees interrupt the JSON.
      let opening = #"{"object_type":"#
      for text in try await run(program(find), keepsOutput: true).text.components(separatedBy: opening)
        .dropFirst()
      {
        guard let end = text.lastIndex(of: "}"),
          let match = try? JSONDecoder().decode(Match.self, from: Data((opening + text[...end]).utf8))
        else { continue }
        files.insert(match.path)
      }
    }
    return files
  }
}
