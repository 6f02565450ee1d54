internal import Cluster
internal import ProgramRunner

extension Workspace {
  /// Runs `find .` in a volume, and throws unless it has searched all of it.
  ///
  /// - Parameters:
  ///   - isLive: entries may vanish meanwhile.
  ///   - output: with nil, all of it is returned.
  @discardableResult
  func find(
    _ expression: [String], in path: String, isLive: Bool,
    output: (@Sendable ([UInt8]) async throws -> Void)? = nil
  ) async throws -> [UInt8] {
    var find = program("find", ".")
    find.command += (isLive ? ["-ignore_readdir_race"] : []) + expression
    let ending = try await find.reading(path).stream(
      errorLine: { line in
        guard line.hasPrefix("find: "), !FindError.concernsVanishedEntry(line) else { return }
        throw VolumeError("cannot read \(path): \(quoting: line.prefix(300))")
      }, output: output)
    guard ending.code == 0 || isLive && ending.code == 1 && ending.message.hasPrefix("find: ") else {
      throw VolumeError("cannot read \(path): \(quoting: ending.message)")
    }
    return ending.output
  }
}
