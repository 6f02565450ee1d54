import Foundation
import Quantities

/// A file that the command line names; `-` is standard input.
struct InputFile {
  /// A larger file is not a stack file.
  static let stackFileBytes = 4 << 20

  let path: String

  var isStandardInput: Bool { path == "-" }

  /// The file's name, for messages.
  var name: String { isStandardInput ? "<stdin>" : path }

  /// Where its relative paths start; nil for a pipe, whose path says nothing of the stack.
  var directory: URL? {
    guard !isStandardInput else {
      return URL(fileURLWithPath: FileManager.default.currentDirectoryPath, isDirectory: true)
    }
    let url = URL(fileURLWithPath: path).standardizedFileURL
    let attributes = try? FileManager.default.attributesOfItem(atPath: url.resolvingSymlinksInPath().path)
    let isFile = attributes?[.type] as? FileAttributeType == .typeRegular
    // /dev/stdin may be a file too.
    return isFile && !url.path.hasPrefix("/dev/") ? url.deletingLastPathComponent() : nil
  }

  /// - Throws: `CommandFailure` with the reason and the remedy.
  func contents(remedy: String, maximumBytes: Int = stackFileBytes) throws -> [UInt8] {
    var isDirectory: ObjCBool = false
    guard isStandardInput || FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) else {
      throw CommandFailure(.error, "\(name) does not exist; \(remedy)")
    }
    guard !isDirectory.boolValue else { throw CommandFailure(.error, "\(name) is a directory; \(remedy)") }
    let handle = isStandardInput ? .standardInput : FileHandle(forReadingAtPath: path)
    guard let handle, let bytes = Self.start(of: handle, limit: maximumBytes) else {
      throw CommandFailure(.error, "\(name) cannot be read; check its permissions, or \(remedy)")
    }
    guard bytes.count <= maximumBytes else {
      throw CommandFailure(.error, "\(name) is larger than \(SizeText(bytes: maximumBytes)); \(remedy)")
    }
    return bytes
  }

  /// A file's bytes, up to one more than a stack file may have; nil if it cannot be read.
  static func start(of path: String) -> [UInt8]? {
    FileHandle(forReadingAtPath: path).flatMap { start(of: $0, limit: stackFileBytes) }
  }

  /// Reads from a handle, because the whole-file API does not accept pipes.
  private static func start(of handle: FileHandle, limit: Int) -> [UInt8]? {
    try? Array(handle.read(upToCount: limit + 1) ?? Data())
  }
}
