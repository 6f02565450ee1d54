internal import Cluster

/// Puts an image's files into an empty shared volume, as Docker does for a local one.
///
/// Any number of nodes may do so at once, and each may crash at any moment. A lock would outlive its holder, so there is
/// none. The nodes agree on a numbered series of seeds in the root of the file system:
///
/// | Name | Content |
/// |---|---|
/// | `seed-N.ID` | One launch's copy of its image's files, perhaps incomplete |
/// | `seed-N` | The complete copy that was renamed first. It is never empty, so no other rename can replace it |
/// | `seed-N.done` | Its files have moved into the volume |
/// | `seed-removed.ID` | A copy that is being deleted |
///
/// Only the highest number counts. A launch offers the next one when the highest is done and the volume is still empty.
/// Every launch first finishes a seed that is not done, so no container starts on a part of the files.
struct VolumeSeeder: Sendable {
  /// The seeds in one listing of the root.
  private struct Seeds {
    let names: [String]

    /// The highest seed's number; 0 before the first seed.
    var highest: Int { names.compactMap { Int($0.dropFirst(prefix.count)) }.max() ?? 0 }
    var isDone: Bool { highest == 0 || names.contains(seed(highest) + ".done") }

    /// The names that no launch needs any more, once the highest seed is done. Nobody needs a copy for a volume with files.
    func obsolete(isVolumeEmpty: Bool) -> [String] {
      names.filter { name in
        guard name != seed(highest), name != seed(highest) + ".done" else { return false }
        guard let number = Int(name.dropFirst(prefix.count).prefix(while: \.isNumber)) else { return true }
        return number <= highest || !isVolumeEmpty && name.contains(".") && !name.hasSuffix(".done")
      }
    }
  }

  private static let prefix = "seed-"
  /// A round is repeated only if another launch has made progress.
  private static let mostRounds = 20

  let fileSystem: SharedFileSystem

  private static func seed(_ number: Int) -> String { "\(prefix)\(number)" }

  /// Finishes a seed that another launch has begun.
  ///
  /// - Returns: whether the volume is empty.
  @discardableResult
  func settle() async throws -> Bool {
    var finished: Int?
    for _ in 0..<Self.mostRounds {
      // The order matters: a seed whose first files were seen is then in the listing.
      let isEmpty = try await fileSystem.isVolumeEmpty()
      let seeds = try await seeds()
      // This launch may have set an earlier seed's owner and mode after those of the highest.
      let wasOvertaken = finished != nil && finished != seeds.highest
      if !seeds.isDone || wasOvertaken {
        try await finish(seeds.highest)
        finished = seeds.highest
        continue
      }
      try await remove(seeds.obsolete(isVolumeEmpty: isEmpty))
      return isEmpty
    }
    throw Self.contention
  }

  /// Gives an empty volume the content, the owner and the mode of a directory of the node.
  func seed(from directory: String) async throws {
    for _ in 0..<Self.mostRounds {
      guard try await settle(), try await !addsNothing(directory) else { return }
      let seeds = try await seeds()
      guard seeds.isDone, try await offer(directory, as: seeds.highest + 1) else { continue }
      try await settle()
      return
    }
    throw Self.contention
  }

  private static var contention: SharedFileSystem.Failure {
    .init(text: "cannot copy the image's files into it, because other tasks keep doing the same")
  }

  private func seeds() async throws -> Seeds {
    Seeds(names: try await fileSystem.names().filter { $0.hasPrefix(Self.prefix) })
  }

  /// Whether the directory is empty too, and has the owner and mode of the volume or of any new volume. An image that lacks
  /// the path gives the latter, and must not take the volume away from another image's user.
  private func addsNothing(_ directory: String) async throws -> Bool {
    let script = #"exec find "$1" \#(SharedDirectory.volume) -maxdepth 0 -empty -printf '%U:%G:%m\n'"#
    let lines = try await fileSystem.run(script, with: [directory], toDo: "list the image's files")
      .split(separator: "\n")
    return lines.count == 2 && [lines[1], "0:0:755"].contains(lines[0])
  }

  /// - Returns: false if the volume has got other files, or another launch has taken the number.
  private func offer(_ directory: String, as number: Int) async throws -> Bool {
    let copy = "\(Self.seed(number)).\(Self.randomID)"
    let script = #"""
      mkdir "$2" "$2/skipped"
      cp --archive --no-target-directory -- "$1" "$2/files"
      empty=$(find \#(SharedDirectory.volume) -maxdepth 0 -empty)
      test -n "$empty"
      mv --no-target-directory "$2" "$3"
      """#
    do {
      try await fileSystem.run(
        script, with: [directory, copy, Self.seed(number)], toDo: "copy the image's files into it")
    } catch let failure as SharedFileSystem.Failure {
      try await remove([copy])
      if try await fileSystem.isVolumeEmpty(), try await seeds().highest < number { throw failure }
      return false
    }
    // The seed of that number may have been deleted after a later one.
    return try await seeds().highest == number
  }

  /// Moves the files into the volume, beside other launches that do the same. `mv --no-clobber` never replaces what an
  /// application has written, and its status does not tell a skipped entry from a failure. So the listing decides.
  private func finish(_ number: Int) async throws {
    let script = #"""
      chown --reference="$1/files" \#(SharedDirectory.volume)
      chmod "00$(stat --format=%a "$1/files")" \#(SharedDirectory.volume)
      skip='for file; do
        target=\#(SharedDirectory.volume)/${file##*/}
        if test -L "$target" || test -e "$target"; then mv -t "$0" "$file"; fi
      done'
      for _ in 1 2 3 4 5; do
        find "$1/files" -mindepth 1 -maxdepth 1 -exec mv --no-clobber -t \#(SharedDirectory.volume) {} + || true
        find "$1/files" -mindepth 1 -maxdepth 1 -exec sh -c "$skip" "$1/skipped" {} + || true
        empty=$(find "$1/files" -maxdepth 0 -empty)
        if test -n "$empty"; then exec touch "$1.done"; fi
      done
      exit 1
      """#
    do {
      try await fileSystem.run(script, with: [Self.seed(number)], toDo: "move the image's files into it")
    } catch let failure as SharedFileSystem.Failure {
      // A seed is deleted once a later one is done.
      if try await seeds().highest == number { throw failure }
    }
  }

  /// Each copy is renamed first, so that its launch cannot offer the half that is left. A failure leaves the rest to
  /// the next launch.
  private func remove(_ names: [String]) async throws {
    guard !names.isEmpty else { return }
    let script = #"""
      trash=$1
      shift
      mkdir "$trash" && { mv -t "$trash" "$@"; rm -rf "$trash"; } || true
      """#
    try await fileSystem.run(
      script, with: ["\(Self.prefix)removed.\(Self.randomID)"] + names,
      toDo: "delete a copy of an image's files")
  }

  private static var randomID: String { String(UInt64.random(in: 0 ... .max), radix: 16) }
}
