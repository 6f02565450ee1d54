import Foundation

// MARK: The incidents `file` and `repository`

extension Lab {
  func setBoundFile(exists: Bool, in zone: Zone) throws(Finding) {
    let path = layout.path(zone, "bound.conf")
    // Docker may have made a directory in place of the missing file.
    rmdir(path)
    guard
      exists
        ? FileManager.default.createFile(atPath: path, contents: nil) : unlink(path) == 0 || errno == ENOENT
    else { throw Finding(.lab, "\(path) cannot be changed: \(String(cString: strerror(errno)))") }
  }

  /// Puts a link to itself in the repository's place, so that even root can neither read nor create it.
  func setRepository(isDown: Bool) throws(Finding) {
    let path = layout.directory + "/backups/repository"
    guard symlink(isDown ? "repository" : "tercet", path + ".new") == 0, rename(path + ".new", path) == 0
    else {
      throw Finding(.lab, "\(path) cannot be changed: \(String(cString: strerror(errno)))")
    }
  }
}

extension LabLayout {
  // The paths inside a zone.
  static let boundFile = "/etc/tercet-lab/bound.conf"
  static let repository = "/var/backups/repository"
  /// That of `shared`. A bind mount under `/run` pins no service, and does not move with one.
  static let sharedInZone = "/run/tercet-lab/shared"
}
