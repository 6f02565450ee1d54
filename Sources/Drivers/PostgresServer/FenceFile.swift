internal import Glibc

/// The list of roles that `pg_hba.conf` rejects: all of them while the server is fenced.
enum FenceFile {
  static let name = "tercet.fence"
  // Of equal length: overwriting in place needs no free space. `postgres` is rejected in any case.
  private static let closed = "all     \n"
  private static let open = "postgres\n"

  static func isClosed(in data: String) -> Bool { DurableFile.text(data + "/" + name) == closed }

  /// Creates the file, or sets the fence of a server that does not run.
  static func reset(in data: String, isClosed: Bool = false, owner: Owner?) throws {
    let text = isClosed ? closed : open
    if DurableFile.text(data + "/" + name) != text, !set(isClosed: isClosed, in: data) {
      try DurableFile.write(text, to: data + "/" + name, mode: 0o600, owner: owner)
    }
  }

  /// Not durable, because each start resets it. Returns whether it was written.
  static func set(isClosed: Bool, in data: String) -> Bool {
    let file = Glibc.open(data + "/" + name, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
    guard file >= 0 else { return false }
    defer { close(file) }
    let text = isClosed ? closed : open
    return pwrite(file, text, text.utf8.count, 0) == text.utf8.count
  }
}

extension DatabaseDirectory {
  /// Whether the owner of the data may read the two files that make up the fence. The guard cannot tell by reading them,
  /// because it runs as root.
  package var canServerReadFence: Bool {
    var server = stat()
    guard stat(data, &server) == 0 else { return false }
    return [AccessRules.hostFile, FenceFile.name].allSatisfy { name in
      var file = stat()
      guard stat(data + "/" + name, &file) == 0 else { return false }
      let permission =
        if file.st_uid == server.st_uid { S_IRUSR } else if file.st_gid == server.st_gid { S_IRGRP } else {
          S_IROTH
        }
      return file.st_mode & permission != 0
    }
  }
}

// The guard may close a fence and open it again while no manager looks, so it leaves a mark.
extension DatabaseDirectory {
  private var fenceMark: String { path + "/fenced" }

  func markFenced() {
    let file = open(fenceMark, O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0o600)
    if file >= 0 { close(file) }
  }

  /// Whether a fence was closed since the last call. It looks first, because `unlink` blocks on a stalled disk.
  func takeFenceMark() -> Bool { access(fenceMark, F_OK) == 0 && unlink(fenceMark) == 0 }
}
