internal import CFiles
public import Cluster
internal import Foundation
internal import Support

/// Reads and writes the marks of `VolumeProof`. A mark is an extended attribute of the volume's directory, in the
/// namespace `trusted`, which containers can neither see nor change.
struct VolumeMarks: Sendable {
  let host: any VolumeHost

  /// Marks the directory if the proof asks for that. One that takes no mark now, as on a full disk, stays usable.
  func look(at proof: VolumeProof) async throws -> VolumeSighting {
    let storage = Mount(storageNamed: proof.source)
    let path: String?
    do {
      path =
        storage.kind == .bind ? storage.source : try await host.directory(ofVolume: storage, creating: false)
    } catch is VolumeError {
      var seen = VolumeSighting(proof: proof, mark: .unmarkable)
      seen.isUnreadable = proof.isSearch
      return seen
    }
    guard let path else { return VolumeSighting(proof: proof, mark: .absent) }
    return try await blocking {
      let directory = DataDirectory(path, token: "").path
      if try proof.verdict(on: Self.read(proof, at: directory)) == .needsMark {
        try? Self.write(proof, at: directory)
      }
      var seen = VolumeSighting(proof: proof, mark: try Self.read(proof, at: directory))
      guard proof.isSearch else { return seen }
      if let names = try? FileManager.default.contentsOfDirectory(atPath: directory) {
        seen.hasFiles = !names.isEmpty
      } else {
        seen.isUnreadable = seen.mark != .absent
      }
      if case .history(_, let copied) = DataDirectory(path, token: "").mark, copied > 0 {
        seen.backupMilliseconds = copied
      }
      return seen
    }
  }

  /// Throws unless every directory has its volume's data.
  func verify(_ proofs: [VolumeProof]) async throws {
    for proof in proofs {
      if case .mismatch(let reason) = proof.verdict(on: try await look(at: proof).mark) {
        throw VolumeError(FailureText(reason))
      }
    }
  }

  /// The mark is durable when it returns. It blocks, and leaves alone a directory that is missing or cannot
  /// have a mark.
  static func write(_ proof: VolumeProof, at directory: String) throws {
    guard try ![.absent, .unmarkable].contains(read(proof, at: directory)) else { return }
    try require(tercet_set_attribute(directory, attribute(of: proof), "\(proof.epoch)"), "mark \(directory)")
    try DataDirectory.synchronize(directory)
  }

  private static func read(_ proof: VolumeProof, at directory: String) throws -> VolumeMark {
    // Only root sees the namespace.
    guard geteuid() == 0 else { return .unmarkable }
    guard DataDirectory.exists(directory) else { return .absent }
    guard DataDirectory.isDirectory(directory), tercet_is_network_filesystem(directory) == 0 else {
      return .unmarkable
    }
    var value = [CChar](repeating: 0, count: 32)
    let length = tercet_get_attribute(directory, attribute(of: proof), &value, 32)
    guard length >= 0 else {
      if errno == ENOTSUP { return .unmarkable }
      if errno != ENODATA { try require(length, "read the mark of \(directory)") }
      return .unmarked
    }
    let text = String(
      decoding: value.prefix(Int(length)).map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
    return UInt64(text).map { .epoch($0) } ?? .unmarked
  }

  private static func attribute(of proof: VolumeProof) -> String {
    "trusted.tercet.volume.\(String(proof.key, radix: 16))"
  }
}

extension VolumeHost {
  /// The node's answer to a search for a named volume's data.
  public func search(volume source: String) async throws -> VolumeSearch.Answer {
    try await VolumeMarks(host: self).look(at: .search(for: source)).searchAnswer
  }
}
