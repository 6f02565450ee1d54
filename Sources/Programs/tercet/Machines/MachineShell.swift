import Foundation
import ProgramRunner

/// Runs scripts on a machine.
struct MachineShell: Sendable {
  /// Nil for this machine.
  let ssh: SSHConnection?
  /// For messages.
  let name: String
  private var needsSudo = false
  /// The machine's own address of the connection.
  private(set) var address: String?
  private var port: String?
  /// `ufw` or `firewalld`, if one is active.
  private(set) var firewall: String?

  static let local = MachineShell(ssh: nil, name: "this machine")

  /// Logs in, and checks that the user is root or may become it.
  ///
  /// - Parameter options: `KEY=VALUE`, as for `ssh -o`.
  /// - Throws: `CommandFailure`.
  static func connect(to destination: String, options: [String]) async throws -> MachineShell {
    var shell = MachineShell(
      ssh: try await SSHConnection(to: destination, options: options), name: destination)
    let facts = Facts(try await shell.run(.identify, "logging in", asRoot: false))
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
    shell.needsSudo = facts["root"] == "sudo"
    shell.address = facts["address"]
    shell.port = facts["port"]
    shell.firewall = facts["firewall"]
    return shell
  }

  /// The addresses of its host name, as this machine resolves it. None if ssh has arrived at another port than it
  /// asked for: they are then those of a router that forwards single ports.
  func resolvedAddresses() async throws -> [String] {
    guard let host = ssh?["hostname"], ssh?["port"] == port else { return [] }
    let output = try await Self.local.run(.resolve, "resolving \(host)", [host], asRoot: false)
    return Set(Facts(output).all("address")).sorted()
  }

  /// Runs a script that changes the machine or reads its setup. An interrupted command's script goes on to its end,
  /// and the next one waits for that.
  ///
  /// - Parameter input: secrets go here, because arguments are in the process list.
  /// - Returns: the standard output.
  @discardableResult
  func change(_ script: MachineScript, _ step: String, _ arguments: [String] = [], input: [UInt8] = [])
    async throws
    -> [UInt8]
  {
    let lock = ["flock", "--close", "/run/tercet-machine.lock"]
    return try await run(script, step, arguments, input: input, asRoot: true, under: lock)
  }

  /// - Parameter step: for the error, such as `installing the packages`.
  /// - Returns: the standard output.
  /// - Throws: `CommandFailure`.
  func run(
    _ script: MachineScript, _ step: String, _ arguments: [String] = [], input: [UInt8] = [], asRoot: Bool,
    under wrapper: [String] = []
  ) async throws -> [UInt8] {
    let sudo = asRoot && needsSudo ? ["sudo", "-n", "-H"] : []
    let command = sudo + wrapper + ["sh", "-c", script.text, "tercet"] + arguments
    let remote = command.map { "'" + $0.replacing("'", with: "'\\''") + "'" }.joined(separator: " ")
    let result =
      if let ssh { try await ssh.run(remote, input: input) } else {
        try await runLocally(command, input: input)
      }
    guard result.code != 0 else { return result.output }
    let lines = result.error.split(whereSeparator: \.isNewline).filter {
      !$0.hasPrefix("Warning: Permanently added")
    }
    let text = lines.suffix(15).map { $0.trimmingPrefix("tercet: ") }.joined(separator: "\n")
    throw CommandFailure(.error, "\(name): \(step) failed: \(text.isEmpty ? result.text : text)")
  }
}

/// Runs `ssh` or a script on this machine.
///
/// - Throws: `CommandFailure` if the program cannot be run.
func runLocally(_ command: [String], input: [UInt8] = [], isDetached: Bool = false) async throws
  -> Program.Ending
{
  var program = Program(command)
  program.isDetached = isDetached
  do { return try await program.run(input: input, outputLimit: 1 << 30, errorLimit: 1 << 24) } catch {
    let remedy = command[0] == "ssh" ? "; it needs openssh-client" : ""
    throw CommandFailure(.error, "\(command[0]) did not run to its end (\(error))\(remedy)")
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
