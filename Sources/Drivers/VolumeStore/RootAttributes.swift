internal import CFiles
internal import Cluster
internal import Foundation

/// The owner, mode and extended attributes, such as ACLs, of a volume's own directory. A snapshot has only the
/// directory's content, so they go into its tags. The methods block.
struct RootAttributes: Sendable {
  private let user: uid_t
  private let group: gid_t
  private let mode: mode_t
  /// Nil for a backup that is older than their tags.
  private var extended: [(name: [UInt8], value: [UInt8])]?
  private(set) var warning: String?

  /// Tercet's marks describe one directory on one node.
  private static let ownPrefix = Array("trusted.tercet.".utf8)
  /// Linux's limit for a value and for the list of names, and so that of restic's command line is not reached.
  private static let mostBytes = 65_536

  init(of path: String) throws {
    guard let status = DataDirectory.status(of: path) else { throw VolumeError("\(path) is gone") }
    user = status.user
    group = status.group
    mode = status.mode
    extended = []
    var buffer = [UInt8](repeating: 0, count: Self.mostBytes)
    let listed = tercet_list_attributes(path, &buffer, Int32(Self.mostBytes))
    if listed < 0, errno != ENOTSUP { try require(listed, "read the attributes of \(path)") }
    // ACLs come before the users' attributes.
    let names = buffer.prefix(Int(max(0, listed))).split(separator: 0).map { Array($0) }
      .sorted { $0.lexicographicallyPrecedes($1) }
    var room = Self.mostBytes
    for name in names where !name.starts(with: Self.ownPrefix) {
      let length = tercet_get_attribute(path, Self.terminated(name), &buffer, Int32(Self.mostBytes))
      guard length >= 0 else {
        if errno != ENODATA { try require(length, "read the attributes of \(path)") }
        continue
      }
      guard name.count + Int(length) <= room else {
        warning = "the backup has only the first 64 KiB of the extended attributes of the volume's directory"
        continue
      }
      room -= name.count + Int(length)
      extended?.append((name, Array(buffer.prefix(Int(length)))))
    }
  }

  init?(of snapshot: VolumeCatalog.Snapshot) {
    let numbers = snapshot["root"]?.split(separator: ":") ?? []
    guard numbers.count == 3, let user = uid_t(numbers[0]), let group = gid_t(numbers[1]),
      let mode = mode_t(numbers[2], radix: 8)
    else { return nil }
    self.user = user
    self.group = group
    self.mode = mode
    guard let list = snapshot["attributes"] else { return }
    extended = []
    for item in list.split(separator: ":") {
      guard let bytes = Data(base64Encoded: String(item)), let end = bytes.firstIndex(of: 0) else {
        return nil
      }
      extended?.append((Array(bytes[..<end]), Array(bytes[end...].dropFirst())))
    }
  }

  var tags: [String] {
    let items = (extended ?? []).map { Data($0.name + [0] + $0.value).base64EncodedString() }
    return ["root=\(user):\(group):\(String(mode, radix: 8))", "attributes=" + items.joined(separator: ":")]
  }

  /// Creates the directory to restore into, without an ACL from its parent, which every file would inherit.
  func create(_ path: String) throws {
    try require(mkdir(path, 0o700), "create \(path)")
    guard extended != nil else { return }
    for name in ["system.posix_acl_access", "system.posix_acl_default"] {
      let result = tercet_remove_attribute(path, name)
      if ![ENODATA, ENOTSUP].contains(errno) { try require(result, "remove the ACL of \(path)") }
    }
  }

  /// Call it after the files were restored. Returns a warning if the file system refuses an attribute.
  func apply(to path: String) throws -> String? {
    try DataDirectory.own(path, user: user, group: group, mode: mode)
    var refused: [String] = []
    for (name, value) in extended ?? [] where !name.starts(with: Self.ownPrefix) {
      guard tercet_set_binary_attribute(path, Self.terminated(name), value, Int32(value.count)) != 0 else {
        continue
      }
      let reason = String(cString: strerror(errno))
      refused.append("\(quoted(String(decoding: name, as: UTF8.self))) (\(reason))")
    }
    return refused.first.map {
      "the file system refuses \(refused.count) of the attributes of the volume's directory, such as \($0)"
    }
  }

  private static func terminated(_ name: [UInt8]) -> [CChar] {
    name.map { CChar(truncatingIfNeeded: $0) } + [0]
  }
}
