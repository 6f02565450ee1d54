internal import Foundation
internal import Subprocess
internal import Support
internal import Synchronization
internal import SystemPackage

/// A run of another program, without a shell's interpretation of its arguments.
struct Program: Sendable {
  var command: [String]
  var environment: [String: String]
  /// Gets, once a second, the bytes that the program has read and written so far, on disks and networks alike.
  var traffic: (@Sendable (_ read: UInt64, _ written: UInt64) -> Void)?

  struct Ending {
    /// 128 and the signal's number if it was killed.
    var code: Int32
    /// The last lines of its standard error.
    var errors: [String]

    var message: String { errors.isEmpty ? "status \(code)" : errors.joined(separator: "; ") }
  }

  /// Marks the processes of one driver, so that its next process finds those that outlived it.
  private static let ownerVariable = "TERCET_VOLUME_DRIVER"
  private static let systemPath = "/usr/local/bin:/usr/bin:/bin"

  /// - Parameter owner: the driver's directory.
  init(_ command: [String], owner: String) {
    self.command = command
    environment = ["LC_ALL": "C", "PATH": Self.systemPath, Self.ownerVariable: owner]
  }

  /// The path of a program that Debian has in a package of the same name.
  static func find(_ name: String) throws -> String {
    let path = (ProcessInfo.processInfo.environment["PATH"] ?? "") + ":" + systemPath
    let candidates = path.split(separator: ":").filter { $0.hasPrefix("/") }.map { "\($0)/\(name)" }
    guard let found = candidates.first(where: { access($0, X_OK) == 0 }) else {
      throw VolumeError("\(name) is not installed on this node; run `apt install \(name)`")
    }
    return found
  }

  /// Runs it in a directory that containers write to. In its own mount namespace the directory is read-only and no
  /// link there is followed: a container that swapped a directory for a link could otherwise have the host's files
  /// copied.
  func reading(_ directory: String) -> Program { mounting(directory, "ro,nosymfollow") }

  /// Runs it in a directory that it fills with a container's files, whose links and devices it must not write through.
  func filling(_ directory: String) -> Program { mounting(directory, "rw,nosymfollow,nodev") }

  private func mounting(_ directory: String, _ options: String) -> Program {
    let script = #"mount --bind -o \#(options) "$1" "$1" && cd "$1" && shift && exec "$@""#
    var program = self
    program.command =
      ["unshare", "--mount", "--propagation", "slave", "sh", "-c", script, "sh", directory] + command
    return program
  }

  /// - Parameters:
  ///   - read: its standard input.
  ///   - errorLine: throwing there, or in `output`, ends the program.
  func run(
    read: @escaping @Sendable () async -> [UInt8]? = { nil },
    errorLine: @escaping @Sendable (String) throws -> Void = { _ in },
    output: @escaping @Sendable ([UInt8]) async throws -> Void = { _ in }
  ) async throws -> Ending {
    try Task.checkCancellation()
    let errors = Lines(each: errorLine)
    let result = try await Subprocess.run(
      configuration, input: .inputWriter, output: .sequence, error: .sequence
    ) { execution in
      let (writer, standardOutput, standardError) = (
        execution.standardInputWriter, execution.standardOutput, execution.standardError
      )
      try await withThrowingTaskGroup(of: Bool.self) { group in
        group.addTask {
          // A write fails when the program has ended, and its status says why.
          while let bytes = await read(), (try? await writer.write(bytes)) != nil {}
          try? await writer.finish()
          return false
        }
        group.addTask {
          for try await buffer in standardOutput { try await output(buffer.withUnsafeBytes { Array($0) }) }
          return true
        }
        group.addTask {
          for try await buffer in standardError { try errors.take(buffer.withUnsafeBytes { Array($0) }) }
          return true
        }
        if let traffic {
          group.addTask { [process = execution.processIdentifier.value] in
            while await pause(for: .seconds(1)) { Self.reportTraffic(of: process, to: traffic) }
            return false
          }
        }
        defer { group.cancelAll() }
        var open = 2
        do {
          while open > 0, let isOutput = try await group.next() { open -= isOutput ? 1 : 0 }
        } catch {
          // The other streams end with the program.
          await execution.teardown(using: Self.teardown)
          throw error
        }
      }
    }
    try Task.checkCancellation()
    try errors.take([UInt8(ascii: "\n")])
    switch result.terminationStatus {
    case .exited(let code): return Ending(code: code, errors: errors.last)
    case .signaled(let signal): return Ending(code: 128 + signal, errors: errors.last)
    }
  }

  /// Returns its output, and throws unless it succeeds.
  @discardableResult
  func output(toDo what: String) async throws -> [UInt8] {
    let collected = Collected()
    let ending = try await run(output: { collected.append($0) })
    guard ending.code == 0 else { throw VolumeError("cannot \(what): \(ending.message)") }
    return collected.bytes
  }

  private static func reportTraffic(of process: pid_t, to traffic: (UInt64, UInt64) -> Void) {
    guard let data = try? FileHandle(forReadingAtPath: "/proc/\(process)/io")?.read(upToCount: 4_096) else {
      return
    }
    // It begins with `rchar` and `wchar`.
    let counts = String(decoding: data, as: UTF8.self).split { !$0.isNumber }.compactMap { UInt64($0) }
    if counts.count >= 2 { traffic(counts[0], counts[1]) }
  }

  /// restic removes its lock on SIGINT.
  private static var teardown: [TeardownStep] {
    [.send(signal: .interrupt, toProcessGroup: true, allowedDurationToNextStep: .seconds(3))]
  }

  private var configuration: Subprocess.Configuration {
    var options = PlatformOptions()
    options.createSession = true
    options.teardownSequence = Self.teardown
    var variables: [Environment.Key: String] = [:]
    for (name, value) in environment { variables[Environment.Key(stringLiteral: name)] = value }
    // It must not inherit tercetd's protection against the OOM killer, and goes before the services' tasks.
    let arguments = ["-n", "600", "--"] + command
    return Subprocess.Configuration(
      executable: .path("/usr/bin/choom"), arguments: Arguments(arguments), environment: .custom(variables),
      workingDirectory: "/", platformOptions: options)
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

/// Splits a program's output into lines, and keeps the last few.
final class Lines: Sendable {
  private let state = Mutex((partial: [UInt8](), last: [String]()))
  private let each: @Sendable (String) throws -> Void

  init(each: @escaping @Sendable (String) throws -> Void) { self.each = each }

  var last: [String] { state.withLock { $0.last } }

  func take(_ bytes: [UInt8]) throws {
    let lines = state.withLock { state in
      var parts = (state.partial + bytes).split(
        separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
      state.partial = Array((parts.popLast() ?? []).prefix(65_536))
      let lines = parts.filter { !$0.isEmpty }.map { String(decoding: $0, as: UTF8.self) }
      state.last = (state.last + lines.map { String($0.prefix(300)) }).suffix(4)
      return lines
    }
    for line in lines { try each(line) }
  }
}

final class Collected: Sendable {
  private let all = Mutex([UInt8]())

  var bytes: [UInt8] { all.withLock { $0 } }

  func append(_ bytes: [UInt8]) { all.withLock { $0 += bytes } }
}

/// Runs system calls outside the cooperative pool, because a disk or a network file system may hang.
func blocking<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value {
  try await withCheckedThrowingContinuation { continuation in
    DispatchQueue.global().async { continuation.resume(with: Result(catching: body)) }
  }
}

/// Throws if a system call has failed.
func require(_ result: Int32, _ what: @autoclosure () -> String) throws {
  guard result != 0 else { return }
  let reason = String(cString: strerror(errno))
  throw VolumeError("cannot \(what()): \(reason)")
}
