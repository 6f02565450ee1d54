internal import Cluster
internal import Foundation
internal import ProgramRunner
internal import Support

extension Program {
  /// Marks the processes of one driver, so that its next process finds those that outlived it.
  private static let ownerVariable = "TERCET_VOLUME_DRIVER"
  private static let systemPath = "/usr/local/bin:/usr/bin:/bin"

  /// - Parameter owner: the driver's directory.
  init(_ command: [String], owner: String) {
    self.init(
      command, environment: ["LC_ALL": "C", "PATH": Self.systemPath, Self.ownerVariable: owner], in: "/")
    // The OOM killer takes it before the services' tasks. restic removes its lock on SIGINT.
    outOfMemoryScore = 600
    isDetached = true
    teardown = .interruptGroup(grace: .seconds(3))
  }

  /// The path of a program that Debian has in a package of the same name.
  static func installed(_ name: String) throws -> String {
    guard let found = find(name, fallback: systemPath) else {
      throw VolumeError("\(name) is not installed on this node; run `apt install \(name)`")
    }
    return found
  }

  /// Runs the program in a directory that containers write to. In its own mount namespace the directory is
  /// read-only and no link there is followed: a container that swapped a directory for a link could otherwise
  /// have the host's files copied.
  func reading(_ directory: String) -> Program { mounting(directory, "ro,nosymfollow") }

  /// Runs the program in a directory that it fills with a container's files, whose links and devices it must
  /// not write through.
  func filling(_ directory: String) -> Program { mounting(directory, "rw,nosymfollow,nodev") }

  private func mounting(_ directory: String, _ options: String) -> Program {
    let script = #"mount --bind -o \#(options) "$1" "$1" && cd "$1" && shift && exec "$@""#
    var program = self
    program.command =
      ["unshare", "--mount", "--propagation", "slave", "sh", "-c", script, "sh", directory] + command
    return program
  }

  /// Returns the program's output, and throws unless it succeeds.
  @discardableResult
  func output(toDo what: String) async throws -> [UInt8] {
    let ending = try await stream()
    guard ending.code == 0 else { throw VolumeError("cannot \(what): \(quoting: ending.message)") }
    return ending.output
  }

  /// The bytes that a process has read and written so far, on disks and networks alike.
  static func traffic(of process: pid_t) -> (read: UInt64, written: UInt64)? {
    // The file begins with `rchar` and `wchar`.
    let counts = contents(of: "/proc/\(process)/io").split { !$0.isNumber }.compactMap { UInt64($0) }
    return counts.count >= 2 ? (counts[0], counts[1]) : nil
  }

  /// Kills the programs that an earlier process of this driver has left running.
  static func killOrphans(of owner: String) {
    let mark = Array("\(ownerVariable)=\(owner)".utf8)
    for process in ((try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []).compactMap({
      pid_t($0)
    }) {
      guard let file = FileHandle(forReadingAtPath: "/proc/\(process)/environ"),
        let variables = try? file.read(upToCount: 16_384),
        variables.split(separator: 0).contains(where: { $0.elementsEqual(mark) })
      else { continue }
      kill(process, SIGKILL)
    }
  }
}

extension Program.Ending {
  var message: String { error.isEmpty ? "status \(code)" : errorLines.joined(separator: "; ") }
}

/// Runs system calls outside the cooperative pool, because a disk or a network file system may hang.
func blocking<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value {
  try await withCheckedThrowingContinuation { continuation in
    DispatchQueue.global().async { continuation.resume(with: Result(catching: body)) }
  }
}

/// Throws if a system call has failed.
func require(_ result: Int32, _ what: @autoclosure () -> String) throws {
  if result != 0 { throw systemError(what()) }
}

/// The failure of the last system call.
func systemError(_ what: @autoclosure () -> String) -> VolumeError {
  let reason = String(cString: strerror(errno))
  return VolumeError("cannot \(what()): \(reason)")
}
