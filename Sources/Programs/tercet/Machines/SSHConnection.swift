import ClusterAuthority
import Foundation
import ProgramRunner

/// One connection of the system's `ssh`, so that its configuration, agents and jump hosts apply. All scripts and tunnels
/// share it, and so do commands that follow within a minute: `ufw limit` admits only five connections in 30 seconds.
struct SSHConnection: Sendable {
  let destination: String
  private let options: [String]
  /// The output of `ssh -G`.
  private let settings: String
  /// The beginning of its sockets' paths.
  private let prefix: String

  /// Reads the configuration. The first use connects.
  ///
  /// - Parameter given: `KEY=VALUE`, as for `ssh -o`.
  /// - Throws: `CommandFailure`.
  init(to destination: String, options given: [String]) async throws {
    // The first value of an option counts.
    var all = given + ["BatchMode=yes", "ConnectTimeout=10", "ServerAliveInterval=10", "RemoteCommand=none"]
    all += [
      "ControlMaster=auto", "ControlPersist=60", "ClearAllForwardings=yes", "StreamLocalBindUnlink=yes",
    ]
    let settings = try await runLocally(["ssh", "-G"] + all.flatMap { ["-o", $0] } + ["--", destination]).text
    // ssh's own %C ignores the jump host, behind which one address may be another machine.
    let prefix = "\(try Self.socketDirectory())/\(fingerprint(of: settings).prefix(16))"
    // Nobody can be asked here. Any stricter setting stays, and a key that has changed is always refused.
    if settings.contains("\nstricthostkeychecking ask\n") { all.append("StrictHostKeyChecking=accept-new") }
    // The user's own shared connection may have needed a second factor.
    if !settings.contains("\ncontrolpath ") { all.append("ControlPath=\(prefix)") }
    self.destination = destination
    self.settings = settings
    self.prefix = prefix
    options = all.flatMap { ["-o", $0] }
  }

  /// An effective setting, by its name in lower case.
  subscript(key: String) -> String? {
    settings.split(separator: "\n").first { $0.hasPrefix(key + " ") }.map {
      String($0.dropFirst(key.count + 1))
    }
  }

  /// - Parameter command: for the user's shell there.
  /// - Throws: `CommandFailure` if ssh itself fails.
  @discardableResult
  func run(_ command: String, input: [UInt8] = [], isDetached: Bool = false) async throws -> Program.Ending {
    let result = try await runLocally(
      ["ssh", "-T"] + options + ["--", destination, command], input: input, isDetached: isDetached)
    guard result.code == 255 || result.wasKilled else { return result }
    throw CommandFailure(.error, Self.explain(result.error, of: destination))
  }

  /// Whether the machine forwards a connection to a server, which must close it.
  func forwards(to address: String, port: Int) async throws -> Bool {
    try await runLocally(["ssh", "-W", "[\(address)]:\(port)"] + options + ["--", destination]).code == 0
  }

  /// A Unix socket that leads to a port for as long as the connection lasts; nil if that is not open.
  func socket(to address: String, port: Int) async throws -> String? {
    let target = "[\(address)]:\(port)"
    let path = "\(prefix)-\(fingerprint(of: target).prefix(8))"
    let control = self["controlpath"]?.replacing("%", with: "%%") ?? prefix
    // A repetition changes nothing.
    let command = [
      "ssh", "-F", "/dev/null", "-S", control, "-O", "forward", "-L", "\(path):\(target)", "tercet",
    ]
    var result = try await runLocally(command)
    // A connection that the user has opened does not replace the socket of an earlier one.
    if result.error.contains("forwarding request failed"), unlink(path) == 0 {
      result = try await runLocally(command)
    }
    return result.code == 0 ? path : nil
  }

  /// Its sockets give root on the machines. The operator's directory may be read-only, or too deep for a socket.
  private static func socketDirectory() throws -> String {
    let runtime = ProcessInfo.processInfo.environment["XDG_RUNTIME_DIR"].flatMap {
      $0.wholeMatch(of: #/\/[\w.\/-]{1,48}/#) == nil ? nil : $0 + "/tercet-ssh"
    }
    let fallback = "/tmp/tercet-ssh-\(geteuid())"
    for case let path? in [runtime, fallback] {
      mkdir(path, 0o700)
      // This follows no link.
      let found = (try? FileManager.default.attributesOfItem(atPath: path)) ?? [:]
      func number(_ key: FileAttributeKey) -> UInt32? { (found[key] as? NSNumber)?.uint32Value }
      if number(.ownerAccountID) == geteuid(), number(.posixPermissions) == 0o700 {
        return path
      }
    }
    throw CommandFailure(
      .error, "\(fallback) must be your own directory with mode 0700; remove it, or set XDG_RUNTIME_DIR")
  }

  /// One sentence for an error of `ssh` itself.
  static func explain(_ error: String, of destination: String) -> String {
    let causes: [(marks: [String], text: String)] = [
      (["Could not resolve hostname"], "there is no such host; check the name"),
      (
        ["Connection refused", "timed out", "No route to host", "Network is unreachable"],
        "no ssh server answers there; check the address, and that sshd runs and its port is open"
      ),
      (["by UNKNOWN port 65535"], "the jump host does not lead there; try `ssh \(destination)`"),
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
}
