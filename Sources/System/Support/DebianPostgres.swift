import Foundation

/// The versions of Postgres that Debian's packages have installed on this machine.
package enum DebianPostgres {
  package static let oldestSupportedVersion = 15

  /// The oldest supported version that is installed, so that adding a newer one for an upgrade changes no default.
  ///
  /// - Parameter root: prefixed to every path.
  package static func defaultVersion(root: String = "") -> Int? {
    let files = FileManager.default
    return ((try? files.contentsOfDirectory(atPath: root + "/usr/lib/postgresql")) ?? [])
      .compactMap { Int($0) }
      .filter {
        $0 >= oldestSupportedVersion && files.fileExists(atPath: "\(root)\(binaries(of: $0))/postgres")
      }
      .min()
  }

  /// The directory of a version's programs.
  package static func binaries(of version: Int) -> String { "/usr/lib/postgresql/\(version)/bin" }
}
