import Foundation
import Subprocess

/// Runs scripts on a machine through the system's `ssh`, so that its configuration, agents and jump hosts apply.
struct MachineShell: Sendable {
  /// The arguments of `ssh` before the command; nil for this machine.
  private let ssh: [String]?
  /// For messages.
  let name: String
  private var needsSudo = false
  /// The machine's own address of the connection.
  private(set) var address: String?

  static let local = MachineShell(ssh: nil, name: "this machine")

  private static let prelude = """
    set -eu
    umask 022
    export LC_ALL=C PATH=/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/bin:/snap/bin

    """

  /// Logs in, and checks that the user is root or may become it.
  ///
  /// - Parameter options: `KEY=VALUE`, as for `ssh -o`.
  /// - Throws: `CommandFailure`.
  static func connect(to destination: String, options: [String]) async throws -> MachineShell {
    // The first value of an option counts.
    var all =
      options + ["BatchMode=yes", "ConnectTimeout=10", "ServerAliveInterval=10", "RemoteCommand=none"]
    // Nobody can be asked here. Any stricter setting stays, and a key that has changed is always refused.
    let effective = try await execute(
      ["ssh", "-G"] + all.flatMap { ["-o", $0] } + ["--", destination], input: [])
    if effective.text.contains("\nstricthostkeychecking ask\n") {
      all.append("StrictHostKeyChecking=accept-new")
    }
    var shell = MachineShell(
      ssh: ["-T"] + all.flatMap { ["-o", $0] } + ["--", destination], name: destination)
    let facts = Facts(try await shell.run(MachineScripts.identify, "logging in", asRoot: false))
    guard let user = facts["user"] else {
      throw CommandFailure(
        .error, "\(destination) runs no commands for this user; name another, as in admin@HOST")
    }
    guard facts["root"] == "yes" || facts["root"] == "sudo" else {
      throw CommandFailure(
        .error,
        "\(destination): \(user) cannot run sudo without a password; connect as root, or install sudo and put "
          + "`\(user) ALL=(ALL) NOPASSWD: ALL` into a file in /etc/sudoers.d")
    }
    (shell.needsSudo, shell.address) = (facts["root"] == "sudo", facts["address"])
    return shell
  }

  /// Runs a script that changes the machine or reads its setup. An interrupted command's script goes on to its end,
  /// and the next one waits for that.
  ///
  /// - Parameter input: secrets go here, because arguments are in the process list.
  /// - Returns: the standard output.
  @discardableResult
  func change(_ script: String, _ step: String, _ arguments: [String] = [], input: [UInt8] = []) async throws
    -> [UInt8]
  {
    let lock = ["flock", "--close", "/run/tercet-machine.lock"]
    return try await run(script, step, arguments, input: input, asRoot: true, under: lock)
  }

  /// - Parameter step: for the error, such as `installing the packages`.
  /// - Returns: the standard output.
  /// - Throws: `CommandFailure`.
  func run(
    _ script: String, _ step: String, _ arguments: [String] = [], input: [UInt8] = [], asRoot: Bool,
    under wrapper: [String] = []
  ) async throws -> [UInt8] {
    let words =
      (asRoot && needsSudo ? ["sudo", "-n", "-H"] : []) + wrapper + [
        "sh", "-c", Self.prelude + script, "tercet",
      ]
    let command = words + arguments
    let remote = command.map { "'" + $0.replacing("'", with: "'\\''") + "'" }.joined(separator: " ")
    let result = try await Self.execute(ssh.map { ["ssh"] + $0 + [remote] } ?? command, input: input)
    guard result.status != 0 else { return result.output }
    let lines = result.error.split(whereSeparator: \.isNewline).filter {
      !$0.hasPrefix("Warning: Permanently added")
    }
    let text = lines.suffix(15).map { $0.trimmingPrefix("tercet: ") }.joined(separator: "\n")
    guard result.status != 255 || ssh == nil else {
      throw CommandFailure(.error, Self.explain(text, of: name))
    }
    throw CommandFailure(.error, "\(name): \(step) failed: \(text.isEmpty ? result.text : text)")
  }

  /// One sentence for an error of `ssh` itself.
  static func explain(_ error: String, of destination: String) -> String {
    let causes: [(marks: [String], text: String)] = [
      (["Could not resolve hostname"], "there is no such host; check the name"),
      (
        ["Connection refused", "timed out", "No route to host", "Network is unreachable"],
        "no ssh server answers there; check the address, and that sshd runs and its port is open"
      ),
      (
        ["Host key verification failed"],
        "its host key is not the one that ssh knows or may accept; check it with `ssh \(destination)`"
      ),
      (
        ["Permission denied", "Too many authentication failures"],
        "it refuses your ssh key; install the key with `ssh-copy-id \(destination)`, or unlock it with `ssh-add`"
      ),
    ]
    let last = error.split(whereSeparator: \.isNewline).last ?? "no message"
    let cause = causes.first { $0.marks.contains { error.contains($0) } }
    return "\(destination): \(cause?.text ?? "the ssh connection broke; run the command again") (\(last))"
  }

  private struct Result {
    var status: Int32
    var output: [UInt8]
    var error: String

    var text: String { String(decoding: output, as: UTF8.self) }
  }

  private static func execute(_ command: [String], input: [UInt8]) async throws -> Result {
    do {
      let result = try await Subprocess.run(
        .name(command[0]), arguments: Arguments(Array(command.dropFirst())), input: .array(input),
        output: .bytes(limit: 1 << 30), error: .string(limit: 1 << 24))
      let status: Int32 = if case .exited(let code) = result.terminationStatus { code } else { 255 }
      return Result(status: status, output: result.standardOutput, error: result.standardError)
    } catch {
      let remedy = input.isEmpty ? "it needs openssh-client" : "run the command again"
      throw CommandFailure(.error, "\(command[0]) did not run to its end (\(error)); \(remedy)")
    }
  }
}

/// A script's `KEY=VALUE` lines. Others, as from a login script, are ignored.
struct Facts {
  private let lines: [Substring]

  init(_ output: [UInt8]) {
    lines = String(decoding: output, as: UTF8.self).split(whereSeparator: \.isNewline)
  }

  /// The values that are not empty.
  func all(_ key: String) -> [String] {
    lines.filter { $0.hasPrefix(key + "=") }.map { String($0.dropFirst(key.count + 1)) }.filter {
      !$0.isEmpty
    }
  }

  subscript(key: String) -> String? { all(key).last }
}
