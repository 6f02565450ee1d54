internal import Crypto
internal import Foundation
internal import NIOPosix
internal import Support

/// A private directory for files that may hold secrets. They are encrypted with AES-256-GCM.
package struct SealedDirectory: Sendable {
  package let path: String
  private let key: SymmetricKey

  /// - Parameter secret: a lasting secret of the node, from which each `purpose` derives its own key.
  package init(_ path: String, secret: String, purpose: String) {
    self.path = path
    key = HKDF<SHA256>.deriveKey(
      inputKeyMaterial: SymmetricKey(data: Array(secret.utf8)), info: Array(purpose.utf8), outputByteCount: 32
    )
  }

  package var names: [String] { (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [] }

  /// The space that a file takes, in whole blocks of 4 KiB; 0 if it is missing.
  package func size(of name: String) -> Int {
    let bytes = (try? FileManager.default.attributesOfItem(atPath: "\(path)/\(name)"))?[.size] as? Int ?? 0
    return (bytes + 4_095) / 4_096 * 4_096
  }

  /// Of the directory's disk.
  var freeBytes: Int? {
    var status = statvfs()
    return statvfs(path, &status) == 0 ? Int(clamping: status.f_bavail &* status.f_frsize) : nil
  }

  func create() throws {
    guard !FileManager.default.fileExists(atPath: path) else { return }
    try FileManager.default.createDirectory(
      atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    try AtomicFile.synchronizeDirectory(of: path)
  }

  package func remove(_ name: String) { unlink("\(path)/\(name)") }

  func writeBlocking(_ bytes: [UInt8], to name: String) throws {
    try create()
    // The combined form exists for every nonce of the default size.
    let sealed = try AES.GCM.seal(bytes, using: key).combined ?? Data()
    try AtomicFile("\(path)/\(name)").write(Array(sealed), mode: 0o600)
  }

  /// Nil if the file is missing or damaged.
  func readBlocking(_ name: String) -> [UInt8]? {
    guard let sealed = bytes(ofFile: "\(path)/\(name)") else { return nil }
    return try? Array(AES.GCM.open(AES.GCM.SealedBox(combined: sealed), using: key))
  }

  /// Waits for the disk on another thread than the manager's.
  package func write(_ bytes: [UInt8], to name: String) async throws {
    try await NIOThreadPool.singleton.runIfActive { try writeBlocking(bytes, to: name) }
  }

  /// Nil if the file is missing or damaged.
  package func read(_ name: String) async throws -> [UInt8]? {
    try await NIOThreadPool.singleton.runIfActive { readBlocking(name) }
  }
}
