import Cluster
import Foundation
import ProgramRunner

/// Submits mail with curl, which has SMTP, STARTTLS and the usual logins, and is in every Debian.
struct MailSender: Sendable {
  /// The exit code for a refused sender, recipient or `DATA` command.
  private static let sendError: Int32 = 55

  let mail: MailSettings
  /// Trusted besides the system's authorities.
  let authorityFile: String?

  /// It takes 40 s at most.
  func send(_ message: String) async -> ReceiverResult {
    guard let curl = Program.find("curl") else { return .refused("curl is not installed") }
    do {
      let ending = try await run(curl, [], message)
      if ending.code == 0 { return .accepted }
      // One closed mailbox must neither keep the alert from the other recipients nor go unnoticed.
      if ending.code == Self.sendError, mail.recipients.count > 1, Int(ending.text) ?? 0 >= 500,
        try await run(curl, ["--mail-rcpt-allowfails"], message).code == 0
      {
        return .partial("it refuses an address of mailTo, and accepts the others")
      }
      return Self.result(exitCode: ending.code, reply: Int(ending.text) ?? 0)
    } catch {
      return .unavailable("curl cannot be started")
    }
  }

  /// The login goes through a pipe: arguments show in the process list, and a file would fail on a full disk.
  private func run(_ curl: String, _ options: [String], _ message: String) async throws -> Program.Ending {
    let pipe = Pipe()
    defer { try? pipe.fileHandleForReading.close() }
    try pipe.fileHandleForWriting.write(contentsOf: configuration)
    try pipe.fileHandleForWriting.close()
    var command = [
      curl, "--disable", "--config", "/proc/\(getpid())/fd/\(pipe.fileHandleForReading.fileDescriptor)",
      "--silent", "--globoff", "--connect-timeout", "10", "--max-time", "20", "--write-out",
      "%{response_code}",
      "--upload-file", "-", "--url", mail.server.url,
    ]
    if mail.server.security != .plain { command.append("--ssl-reqd") }
    if let authorityFile { command += ["--cacert", authorityFile, "--capath", "/etc/ssl/certs"] }
    command += mail.recipients.flatMap { ["--mail-rcpt", $0] }
    return try await Program(command + options, environment: [:]).run(
      input: Array(message.utf8), outputLimit: 100)
  }

  /// In the syntax of `curl --config`. No setting holds a control character.
  private var configuration: [UInt8] {
    func line(_ name: String, _ value: String) -> [UInt8] {
      let escaped = value.utf8.flatMap { #"\""#.utf8.contains($0) ? [UInt8(ascii: "\\"), $0] : [$0] }
      return Array("\(name) = \"".utf8) + escaped + Array("\"\n".utf8)
    }
    return line("mail-from", mail.sender) + (mail.login.map { line("user", $0) } ?? [])
  }

  /// The codes are those of libcurl-errors(3). The server's own words are left out, because they can repeat the login.
  private static func result(exitCode: Int32, reply: Int) -> ReceiverResult {
    switch (exitCode, reply) {
    case (6, _): .unavailable("its name does not resolve")
    case (7, _): .unavailable("it accepts no connection")
    case (28, _):
      .unavailable("no answer in time; port 465 needs smtps://, and providers may block mail ports")
    case (35, _): .unavailable("the TLS handshake failed; ports 25 and 587 need smtp://")
    case (60, _): .refused("its certificate has expired, is not trusted or is for another name")
    case (_, 400..<500): .unavailable("it answers \(reply)")
    case (64, _): .refused("it does not offer STARTTLS")
    case (67, _): .refused("it refuses the login")
    case (_, 530): .refused("it answers 530, and needs a login or encryption")
    case (sendError, 500...): .refused("it answers \(reply) to mailFrom or mailTo")
    case (_, 500...): .refused("it answers \(reply)")
    default: .unavailable("curl ended with status \(exitCode)")
    }
  }
}

extension MailServer {
  /// As curl takes it.
  var url: String { "\(security == .tls ? "smtps" : "smtp")://\(host):\(port)" }
}
