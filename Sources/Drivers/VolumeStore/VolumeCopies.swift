public import Cluster
internal import Foundation
internal import ProgramRunner
internal import Support

/// Finds the directories that a node has of its volumes, and deletes those that were set aside. It changes no mark.
public struct VolumeCopies: Sendable {
  public struct Copy: Hashable, Sendable {
    public enum Role: Hashable, Sendable {
      case volume
      case kept(token: String, KeptOrigin)
      case restored
    }

    public let path: String
    public let role: Role
    public let isEmpty: Bool
    /// Why a kept copy cannot be deleted.
    public var obstacle: String?
  }

  /// A directory that is half deleted must not pass for data.
  static let trashSuffix = ".deleted"

  private let host: any VolumeHost
  private let tokens: Set<String>
  private let mounted: [String]

  /// - Parameters:
  ///   - plan: the node's present work. A step that is repeated reads from its kept directory how far it has come.
  ///   - mounted: the host paths that services mount. An operator may have pointed one at a kept directory.
  public init(host: any VolumeHost, plan: VolumePlan, mounted: [String]) {
    self.host = host
    self.mounted = mounted
    tokens = Set(plan.tokens + plan.steps.map(\.token))
  }

  /// The volume's own directory, if it exists, and then those beside it.
  public func copies(of source: String) async throws -> [Copy] {
    let storage = Mount(storageNamed: source)
    let path = storage.kind == .bind ? source : try await host.directory(ofVolume: storage, creating: false)
    guard let path else { return [] }
    var copies = try await blocking { try Self.copies(around: DataDirectory(path, token: "")) }
    for (place, copy) in copies.enumerated() {
      guard case .kept(let token, _) = copy.role else { continue }
      copies[place].obstacle = try await obstacle(toDeleting: copy.path, token: token)
    }
    return copies
  }

  public func mark(of copy: Copy, for proof: VolumeProof) async throws -> VolumeMark {
    var proof = proof
    // Only a home writes marks.
    proof.source = copy.path
    proof.isHome = false
    return try await VolumeMarks(host: host).look(at: proof).mark
  }

  /// - Throws: `VolumeError` unless the path is a kept copy of the volume that nothing needs. One that is gone counts as
  ///   deleted, because nodes may share a directory.
  public func delete(_ path: String, of source: String) async throws {
    guard let copy = try await copies(of: source).first(where: { $0.path == path }), case .kept = copy.role
    else {
      guard try await blocking({ DataDirectory.exists(path) }) else { return }
      throw VolumeError("it is not a copy of \(source) that was set aside")
    }
    if let obstacle = copy.obstacle { throw VolumeError(FailureText(obstacle)) }
    let trash = path.hasSuffix(Self.trashSuffix) ? path : path + Self.trashSuffix
    try await blocking { try require(rename(path, trash), "rename \(path)") }
    try await Self.program("rm", "-rf", "--one-file-system", "--", trash).output(toDo: "delete \(trash)")
  }

  // MARK: Finding

  private static func copies(around directory: DataDirectory) throws -> [Copy] {
    guard DataDirectory.exists(directory.parent) else { return [] }
    let own = (directory.path as NSString).lastPathComponent
    return try FileManager.default.contentsOfDirectory(atPath: directory.parent).filter { $0.hasPrefix(own) }
      .sorted().compactMap { name in
        let suffix = name.dropFirst(own.count)
        let path = directory.path + suffix
        return role(of: path, suffix: suffix).map { Copy(path: path, role: $0, isEmpty: isEmpty(path)) }
      }
  }

  private static func role(of path: String, suffix: Substring) -> Copy.Role? {
    guard !suffix.isEmpty else { return .volume }
    guard DataDirectory.isDirectory(path) else { return nil }
    if suffix.hasPrefix(".restored-") {
      return isToken(suffix.trimmingPrefix(".restored-")) ? .restored : nil
    }
    let token = suffix.trimmingPrefix(".kept-").dropLast(
      suffix.hasSuffix(trashSuffix) ? trashSuffix.count : 0)
    guard suffix.hasPrefix(".kept-"), isToken(token) else { return nil }
    return .kept(token: String(token), DataDirectory.origin(ofKept: path, token: String(token)))
  }

  /// A log index and eight hexadecimal digits, followed by `-undone` if a move was taken back.
  private static func isToken(_ text: Substring) -> Bool {
    let parts = text.split(separator: "-", omittingEmptySubsequences: false)
    return (parts.count == 2 || parts.count == 3 && parts[2] == "undone") && UInt64(parts[0]) != nil
      && parts[1].count == 8 && parts[1].allSatisfy { "0123456789abcdef".contains($0) }
  }

  /// The check reads no further than the first entry after `.` and `..`.
  private static func isEmpty(_ path: String) -> Bool {
    guard let directory = opendir(path) else { return false }
    defer { closedir(directory) }
    return (0..<3).contains { _ in readdir(directory) == nil }
  }

  private func obstacle(toDeleting path: String, token: String) async throws -> String? {
    if tokens.contains(token) { return "a move or a restore still needs it" }
    if let user = try await host.containers(using: Mount(storageNamed: path), at: path, writing: false).first
    {
      return "the container \(user) uses it"
    }
    return try await blocking {
      if !DataDirectory(path, token: "").mountPoints.isEmpty { return "a file system is mounted in it" }
      return mounted.first { (DataDirectory($0, token: "").path + "/").hasPrefix(path + "/") }
        .map { "a service mounts \($0)" }
    }
  }

  // MARK: Sizes

  /// The bytes on the disk, by path. Those that are not measured in time are left out.
  public static func sizes(of paths: [String], within limit: Swift.Duration) async -> [String: UInt64] {
    let deadline = ContinuousClock.now + limit
    return await withTaskGroup(of: (String, UInt64?).self) { group in
      var sizes: [String: UInt64] = [:]
      for (place, path) in paths.enumerated() {
        // A few at a time, so that one large volume does not keep the others from being measured.
        if place >= 4, let (done, bytes) = await group.next() { sizes[done] = bytes }
        let rest = deadline - ContinuousClock.now
        guard rest > .zero else { break }
        group.addTask {
          let bytes = try? await withDeadline(rest) { try await size(of: path) }
          return (path, bytes)
        }
      }
      for await (done, bytes) in group { sizes[done] = bytes }
      return sizes
    }
  }

  /// `du` fails if a file vanishes meanwhile, and still prints the sum.
  private static func size(of path: String) async throws -> UInt64? {
    let ending = try await program("du", "--summarize", "--one-file-system", "--block-size=1", "--", path)
      .stream()
    return UInt64(String(decoding: ending.output, as: UTF8.self).prefix(while: \.isNumber))
  }

  /// No driver owns the program: it does no harm if it outlives the daemon.
  private static func program(_ command: String...) -> Program { Program(command, owner: "none") }
}
