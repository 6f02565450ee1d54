internal import Cluster
internal import Foundation

/// The snapshot of a `LocalCopy`. If the copy has all of the volume, this is an ordinary snapshot. Otherwise it has the
/// directory `files` with the changed entries, and the list `unchanged` of the entries that a restore takes from the
/// pass's own snapshot, the *base*. Whatever else the base has did not belong to the volume at that instant.
struct FrozenPart: Sendable {
  static let treeName = "files"
  /// Paths such as `./uploads`, each of which ends with a zero byte.
  static let listName = "unchanged"

  let isWhole: Bool
  let mayHaveFiles: Bool

  /// Moves the unchanged entries from a restored base into a restored part's tree, and returns the paths of those that
  /// the base lacks. It follows no link, and it blocks.
  static func merge(base: String, into part: String, _ interruption: Interruption) throws -> [String] {
    guard let list = FileManager.default.contents(atPath: "\(part)/\(listName)") else {
      throw VolumeError("its list of unchanged files is lost", .damaged)
    }
    let baseRoot = try OpenDirectory(root: base)
    let treeRoot = try OpenDirectory(root: "\(part)/\(treeName)")
    var missing: [String] = []
    for path in [UInt8](list).split(separator: 0) {
      try interruption.check()
      let names = path.split(separator: UInt8(ascii: "/")).dropFirst().map { name in
        name.map { CChar(truncatingIfNeeded: $0) } + [0]
      }
      guard let name = names.last, !names.contains(Array("..".utf8CString)) else {
        throw VolumeError("its list of unchanged files is invalid", .damaged)
      }
      let source = try names.dropLast().reduce(Optional(baseRoot)) { try $0?.child($1) }
      let target = try names.dropLast().reduce(Optional(treeRoot)) { try $0?.child($1) }
      guard let source, let target, try source.entry(name) != nil, let before = try target.entry(".") else {
        missing.append(String(decoding: path.dropFirst(), as: UTF8.self))
        continue
      }
      try require(
        renameat(source.descriptor, name, target.descriptor, name), "restore \(quoted(target.path(of: name)))"
      )
      try target.setTimes(of: ".", as: before.status)
    }
    return missing
  }
}
