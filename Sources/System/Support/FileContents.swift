import Glibc

/// A file's contents; nil if it cannot be read. Foundation's readers leak 4 kB for each empty file, so code that runs
/// again and again uses this one.
package func bytes(ofFile path: String) -> [UInt8]? {
  let file = open(path, O_RDONLY | O_CLOEXEC)
  guard file >= 0 else { return nil }
  defer { close(file) }
  var bytes = [UInt8]()
  var chunk = [UInt8](repeating: 0, count: 4_096)
  while case let count = read(file, &chunk, 4_096), count != 0 {
    if count > 0 {
      bytes += chunk[..<count]
    } else if errno != EINTR {
      return nil
    }
  }
  return bytes
}

/// A file's text; empty if it cannot be read.
package func contents(of path: String) -> String {
  String(decoding: bytes(ofFile: path) ?? [], as: UTF8.self)
}
