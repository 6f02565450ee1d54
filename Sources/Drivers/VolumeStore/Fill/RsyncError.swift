internal import Cluster
internal import Glibc

/// A line in which rsync reports a failed system call: `rsync: [receiver] write failed on "a": Input/output error (5)`.
struct RsyncError {
  /// A service has deleted, replaced or shortened a file since it was listed.
  private static let ofLiveFiles = [ENOENT, ENOTDIR, EISDIR, EEXIST, ENOTEMPTY, ELOOP, ENODATA]

  private let line: String
  private let number: Int32

  init?(_ line: String) {
    guard line.hasPrefix("rsync: "), line.hasSuffix(")"), let start = line.lastIndex(of: "("),
      let number = Int32(line[start...].dropFirst().dropLast())
    else { return nil }
    self.line = line
    self.number = number
  }

  /// The failure, or nil if the next pass makes up for it, or if it only follows from another failure.
  func failure(isLive: Bool) -> VolumeError? {
    if number == EPIPE || isLive && Self.ofLiveFiles.contains(number) { return nil }
    if line.hasPrefix("rsync: [sender]") {
      return VolumeError("cannot read the local volume: \(quoting: line)")
    }
    guard number == ENOTSUP else { return .refusedWrite(line) }
    return VolumeError(
      "a shared volume cannot store a file's ACL or special attribute (\(quoting: line)); "
        + "remove it from the local volume, for example with `setfacl --recursive --remove-all`")
  }
}

extension VolumeError {
  /// JuiceFS reports a full database like any other refusal of Postgres, as an input/output error.
  static func refusedWrite(_ output: String) -> VolumeError {
    VolumeError(
      "cannot write to the shared volume (\(quoting: output)); check in `tercet status` that its database works, "
        + "and that the database's disks have room for the files and as much WAL")
  }
}
