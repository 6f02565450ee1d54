internal import Foundation
internal import ProgramRunner

/// The files that may have grown while restic read them.
///
/// If a file grows just after restic (0.14 to 0.18) has reached its end, the snapshot has the right content but too
/// large a size, and a restore appends zero bytes. Only `restic dump` gives the content's length. It reads the whole
/// file, so a backup names the files that need it.
struct GrownFiles: Sendable {
  /// Such as `./filestorage/Data.fs`; nil if any file may have.
  private let names: Set<String>?
  private let startedSeconds: Int64

  static let tagName = "changed"
  /// restic miscounts only where it cuts a piece, and no piece but the last has under 512 KiB.
  static let leastBytes: UInt64 = 512 << 10

  /// - Parameter names: nil if they are unknown.
  static func tag(naming names: [String]?) -> String {
    let list = names?.map { Data($0.utf8).base64EncodedString() }.joined(separator: ":") ?? "*"
    return "\(tagName)=\(list.utf8.count <= 16_384 ? list : "*")"
  }

  init(of snapshot: VolumeCatalog.Snapshot) {
    let list = snapshot[Self.tagName] ?? ""
    let decoded = list.split(separator: ":").compactMap { Data(base64Encoded: String($0)) }
    names = list == "*" ? nil : Set(decoded.map { String(decoding: $0, as: UTF8.self) })
    startedSeconds = snapshot.startedMilliseconds / 1_000
  }

  /// Cuts each restored file to the length of its content, and keeps its time.
  /// - Parameter contentLength: nil for a name that is not in the backup.
  func trim(in directory: String, _ workspace: Workspace, contentLength: (String) async throws -> UInt64?)
    async throws
  {
    var find = workspace.program("find", directory)
    find.command += ["-type", "f", "-size", "+\(Self.leastBytes - 1)c", "-printf", "%s %T@ ./%P\\0"]
    for line in try await find.output(toDo: "read \(directory)").split(separator: 0) {
      // A repaired name could be that of a link or a pipe.
      guard let text = String(validating: line, as: UTF8.self) else { continue }
      let fields = text.split(separator: " ", maxSplits: 2).map(String.init)
      guard fields.count == 3, let size = UInt64(fields[0]), let modified = Double(fields[1]) else {
        continue
      }
      let name = fields[2]
      let path = directory + fields[2].dropFirst()
      // The time reveals a file that was renamed or deleted before the pass ended.
      guard names?.contains(name) != false || modified >= Double(startedSeconds),
        try await blocking({ try Self.byte(at: size - 1, of: path) }) == 0,
        let length = try await contentLength(name), length < size
      else { continue }
      try await blocking { try require(truncate(path, off_t(length)), "cut \(path) to its length") }
      try await workspace.program("touch", "-m", "-d", "@\(fields[1])", "--", path)
        .output(toDo: "set the time of \(path)")
    }
  }

  private static func byte(at offset: UInt64, of path: String) throws -> UInt8? {
    guard let file = FileHandle(forReadingAtPath: path) else { return nil }
    try file.seek(toOffset: offset)
    return try file.read(upToCount: 1)?.first
  }
}
