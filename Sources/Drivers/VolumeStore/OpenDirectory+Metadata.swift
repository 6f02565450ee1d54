internal import CFiles
internal import Cluster
internal import Foundation

// Gives copies the metadata of their originals.

extension OpenDirectory {
  /// Linux's limit for an attribute's value, and for the list of names.
  private static let mostAttributeBytes = 65_536

  /// Gives one of this directory's entries the owner, mode, extended attributes and times of an entry of another.
  func copyMetadata(of entry: Entry, in source: OpenDirectory, to name: Name) throws {
    var what: String { "copy the metadata of \(quoted(source.path(of: entry.name)))" }
    let status = entry.status
    // A change of the owner clears capabilities and the set-user-ID bit, so it comes first.
    try require(fchownat(descriptor, name, status.st_uid, status.st_gid, AT_SYMLINK_NOFOLLOW), what)
    let original = source.address(of: entry.name)
    let copy = address(of: name)
    let names = try source.attributeNames(at: original)
    // The copy may have inherited an ACL. Security modules refuse the removal of their labels.
    for extra in try attributeNames(at: copy) where !names.contains(extra) {
      _ = tercet_remove_attribute(copy, extra)
    }
    for attribute in names {
      var value = [UInt8](repeating: 0, count: Self.mostAttributeBytes)
      let length = tercet_get_attribute(original, attribute, &value, Int32(Self.mostAttributeBytes))
      if length >= 0 {
        try require(tercet_set_binary_attribute(copy, attribute, value, length), what)
      } else if errno != ENODATA {
        try source.requireVanished()
      }
    }
    if entry.type != S_IFLNK { try require(fchmodat(descriptor, name, status.st_mode & 0o7777, 0), what) }
    try setTimes(of: name, as: status)
  }

  func setTimes(of name: UnsafePointer<CChar>, as status: stat) throws {
    let times = [status.st_atim, status.st_mtim]
    try require(
      utimensat(descriptor, name, times, AT_SYMLINK_NOFOLLOW), "set the times of \(quoted(path(of: name)))")
  }

  private func attributeNames(at address: [CChar]) throws -> [Name] {
    try withUnsafeTemporaryAllocation(of: CChar.self, capacity: Self.mostAttributeBytes) { buffer in
      let length = tercet_list_attributes(address, buffer.baseAddress, Int32(buffer.count))
      if length < 0, errno != ENOTSUP { try requireVanished() }
      return buffer.prefix(Int(max(0, length))).split(separator: 0).map { Name($0) + [0] }
    }
  }
}
