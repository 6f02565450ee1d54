package import Cluster
internal import Foundation
package import NIOCore
internal import NIOPosix
internal import Support
internal import Timing

/// A command to run in a task's container.
package struct ExecCommand: Encodable, Sendable {
  package var arguments: [String]
  package var hasInput = false
  package var hasTerminal = false
  /// The variables, as `NAME=value`.
  package var environment: [String] = []
  package var user: String?
  package var workingDirectory: String?
  private let hasOutput = true
  private let hasErrors = true

  package init(_ arguments: [String]) { self.arguments = arguments }

  private enum CodingKeys: String, CodingKey {
    case arguments = "Cmd"
    case hasInput = "AttachStdin"
    case hasOutput = "AttachStdout"
    case hasErrors = "AttachStderr"
    case hasTerminal = "Tty"
    case environment = "Env"
    case user = "User"
    case workingDirectory = "WorkingDir"
  }
}

/// The input side of a running command.
package struct ExecProcess: Sendable {
  package typealias Stream = LogLine.Stream

  /// The path in the engine's API: `/exec/ID` or `/containers/ID`.
  fileprivate let path: String
  fileprivate let channel: any Channel
  fileprivate let client: EngineClient

  /// Returns when the engine's socket has taken the bytes.
  package func write(_ bytes: ByteBuffer) async throws { try await channel.writeAndFlush(bytes).get() }

  package func closeInput() async throws { try await channel.close(mode: .output).get() }

  package func resize(rows: Int, columns: Int) async throws {
    let request = EngineRequest(
      .post, "\(path)/resize", query: ["h": "\(rows)", "w": "\(columns)"], what: "resize the terminal")
    try await client.send(request).accept()
  }
}

// MARK: Running a command in a container

extension DockerEngine {
  /// Runs a command to its end. Cancelling ends the connection but, as with `docker exec`, not the command.
  ///
  /// - Returns: its exit code.
  package func exec(
    _ command: ExecCommand, in task: DesiredTask, started: (ExecProcess) async throws -> Void,
    output: (LogLine.Stream, ByteBuffer) async throws -> Void
  ) async throws -> Int {
    let what = "run a command in \(task.containerName)"
    guard let container = try await details(of: task.containerName),
      container.label(Labels.cluster) == cluster
    else { throw DockerError.refused(what: what, status: 404, reason: "the container does not exist") }
    let id = try await createExec(command, in: container.id, what: what)
    return try await runExec(id, of: command, what: what, started: started, output: output)
  }

  /// - Returns: the ID of the command, which has not started yet.
  func createExec(_ command: ExecCommand, in container: String, what: String) async throws -> String {
    let create = try EngineRequest(.post, "/containers/\(container)/exec", what: what).body(command)
    return try await client.send(create).decode(ExecCreated.self).id
  }

  /// - Returns: the command's exit code.
  func runExec(
    _ id: String, of command: ExecCommand, what: String, started: (ExecProcess) async throws -> Void,
    output: (LogLine.Stream, ByteBuffer) async throws -> Void
  ) async throws -> Int {
    let body = #"{"Detach":false,"Tty":\#(command.hasTerminal)}"#
    try await relay(
      "/exec/\(percentEncoded(id))", "start", body: body, hasTerminal: command.hasTerminal, what: what,
      started: started, output: output)
    return try await waitFor(every: .milliseconds(50)) { () -> Int? in
      let state = try await execState(id, what: what)
      return state.isRunning ? nil : state.exitCode
    }
  }

  func execState(_ id: String, what: String) async throws -> ExecState {
    try await client.send(EngineRequest(.get, "/exec/\(id)/json", what: what)).decode(ExecState.self)
  }

  /// Connects to the streams of a command or a container, and passes its output on until it ends.
  func relay(
    _ path: String, _ operation: String, body: String = "", hasTerminal: Bool, what: String,
    started: (ExecProcess) async throws -> Void, output: (LogLine.Stream, ByteBuffer) async throws -> Void
  ) async throws {
    let connection = try await connect()
    try await connection.executeThenClose { inbound, outbound in
      try await outbound.write(Self.upgradeRequest("\(path)/\(operation)", body: body))
      var chunks = inbound.makeAsyncIterator()
      var next: ByteBuffer? = try await Self.bytesAfterHead(&chunks, what: what)
      try await started(ExecProcess(path: path, channel: connection.channel, client: client))
      var frames = LogFrames()
      while let chunk = next {
        if hasTerminal {
          if chunk.readableBytes > 0 { try await output(.output, chunk) }
        } else {
          for frame in try frames.frames(in: chunk.readableBytesView) {
            try await output(frame.stream, ByteBuffer(bytes: frame.bytes))
          }
        }
        // A command that ends with unread input resets the connection. The caller asks how it ended.
        do { next = try await chunks.next() } catch is IOError { next = nil }
      }
    }
  }

  /// The HTTP client cannot hand a connection over after an upgrade.
  private func connect() async throws -> NIOAsyncChannel<ByteBuffer, ByteBuffer> {
    try await client.translated {
      try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        .connect(unixDomainSocketPath: client.socket) { channel in
          channel.eventLoop.makeCompletedFuture { try NIOAsyncChannel(wrappingChannelSynchronously: channel) }
        }
    }
  }

  private static func upgradeRequest(_ target: String, body: String) -> ByteBuffer {
    let head = [
      "POST \(target) HTTP/1.1", "Host: docker", "Connection: Upgrade",
      "Upgrade: tcp",
      "Content-Type: application/json", "Content-Length: \(body.utf8.count)",
    ]
    return ByteBuffer(string: head.joined(separator: "\r\n") + "\r\n\r\n" + body)
  }

  /// Reads the head of the response, which must be an upgrade.
  private static func bytesAfterHead(
    _ chunks: inout NIOAsyncChannelInboundStream<ByteBuffer>.AsyncIterator, what: String
  ) async throws -> ByteBuffer {
    var bytes: [UInt8] = []
    while bytes.count < 1 << 20, let chunk = try await chunks.next() {
      bytes += chunk.readableBytesView
      guard let end = bytes.firstRange(of: Array("\r\n\r\n".utf8))?.upperBound else { continue }
      let status = Int(String(decoding: bytes.dropFirst("HTTP/1.1 ".count).prefix(3), as: UTF8.self)) ?? 0
      guard status == 101 else {
        let reason = String(decoding: bytes[end...].prefix(500), as: UTF8.self)
        throw DockerError.refused(what: what, status: status, reason: reason)
      }
      return ByteBuffer(bytes: bytes[end...])
    }
    throw DockerError.unexpectedAnswer(what: what, reason: "the response has no head")
  }
}

private struct ExecCreated: Decodable {
  let id: String

  enum CodingKeys: String, CodingKey { case id = "Id" }
}

/// The answer to `GET /exec/{id}/json`.
struct ExecState: Decodable, Sendable {
  private struct Command: Decodable, Sendable {
    let entrypoint: String?
    let arguments: [String]?
  }

  @DefaultEmpty var isRunning: Bool
  let exitCode: Int?
  /// The process ID in the engine's PID namespace; 0 before it has started.
  let process: Int?
  private let command: Command?

  /// The arguments, as in `ExecCommand`.
  var arguments: [String] { [command?.entrypoint ?? ""] + (command?.arguments ?? []) }

  private enum CodingKeys: String, CodingKey {
    case process = "Pid"
    case command = "ProcessConfig"
    case isRunning = "Running"
    case exitCode = "ExitCode"
  }
}
