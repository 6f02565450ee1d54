import Glibc
import Support

/// Writes files that only their owner may read, whole or not at all.
public enum SecretFile {
  /// Writes `text` to `path` with mode 0600. The file appears under its name only when its bytes are on disk.
  ///
  /// - Parameters:
  ///   - path: a file in a directory that exists.
  ///   - overwriting: whether a file of that name is replaced; otherwise it is left alone.
  /// - Throws: `AuthorityError.exists`, `.cannotWrite`.
  public static func write(
    _ text: String, to path: String, overwriting: Bool = false
  ) throws(AuthorityError) {
    do throws(AtomicFile.Failure) {
      try AtomicFile(path, draft: .perProcess).write(Array(text.utf8), mode: 0o600, replacing: overwriting)
    } catch {
      if error.operation == .link, error.code == EEXIST { throw .exists(path: path) }
      throw .cannotWrite(path: path, reason: error.description)
    }
  }
}
