import APIClient
import APIDocuments
import APITransport
import Dispatch
import Foundation
import NIOCore
import StandardStreams

/// Connects this process's standard streams to a command in a container.
struct ExecSession: Sendable {
  let client: OperatorClient
  let manager: OperatorClient.Manager
  let request: ExecRequest
  var isOneOff = false

  /// - Returns: the exit code for this process.
  func run() async throws -> Int {
    var code: Int?
    var helpers: [Task<Void, Never>] = []
    defer {
      for helper in helpers { helper.cancel() }
      RawTerminal.restore()
    }
    try await client.exec(request, isOneOff: isOneOff, at: manager) { frame in
      switch frame {
      case .keepAlive: break
      case .started(let session):
        if request.hasTerminal, request.hasInput { RawTerminal.enter() }
        if request.hasTerminal {
          await resize(session)
          helpers.append(Task { for await _ in RawTerminal.resizes() { await resize(session) } })
        }
        if request.hasInput { helpers.append(Task { await forwardInput(to: session) }) }
      case .output(let bytes): try Self.write(bytes, to: .output)
      case .errors(let bytes): try Self.write(bytes, to: .error)
      case .exited(let value): code = value
      case .failed(let reason): throw NodeFailure(reason)
      }
    }
    guard let code else {
      let fate = isOneOff ? "its container is being stopped" : "it may still run"
      throw NodeFailure("the connection ended before the command; \(fate)")
    }
    return code
  }

  private static func write(_ bytes: ByteBuffer, to stream: StandardStream) throws {
    guard let number = bytes.withUnsafeReadableBytes({ stream.write(bytes: $0) }).errorNumber else { return }
    RawTerminal.restore()
    if number == EPIPE { exit(ProgramOutput.readerGone) }
    throw NodeFailure("the output cannot be written: \(String(cString: strerror(number)))")
  }

  /// Errors are ignored: only the size is wrong then, and the stream reports the command's end.
  private func resize(_ session: String) async {
    guard let size = RawTerminal.size else { return }
    try? await client.resize(session: session, rows: size.rows, columns: size.columns, at: manager)
  }

  private func forwardInput(to session: String) async {
    do {
      while true {
        let bytes = try await Self.readInput()
        try await client.write(
          ByteBuffer(bytes: bytes), closing: bytes.isEmpty, toSession: session, at: manager)
        if bytes.isEmpty { return }
      }
    } catch let failure as NodeFailure where failure.code == .notFound {
      // The command has ended without reading everything.
    } catch {
      guard !Task.isCancelled else { return }
      // The command would wait for the rest for ever.
      RawTerminal.restore()
      StandardError.line("tercet: the input did not reach node \(manager.name) completely: \(error)")
      exit(CommandFailure.Code.error.rawValue)
    }
  }

  /// Waits for the first byte and returns all available input; empty at the end of the input.
  private static func readInput() async throws -> [UInt8] {
    try await withCheckedThrowingContinuation { continuation in
      DispatchQueue.global().async {
        continuation.resume(
          with: Result {
            try [UInt8](unsafeUninitializedCapacity: ExecRequest.maximumInputBytes) { buffer, count in
              try fill(UnsafeMutableRawBufferPointer(buffer), &count)
            }
          })
      }
    }
  }

  /// Each request costs a round trip, so it takes all that a pipe has ready.
  private static func fill(_ buffer: UnsafeMutableRawBufferPointer, _ count: inout Int) throws {
    var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
    while count < buffer.count, let start = buffer.baseAddress {
      let ready = poll(&input, 1, count == 0 ? -1 : 0)
      if ready == 0 { return }
      let result = ready < 0 ? -1 : read(STDIN_FILENO, start + count, buffer.count - count)
      if result == 0 { return }
      if result > 0 {
        count += result
      } else if errno != EINTR, errno != EAGAIN {
        throw NodeFailure("standard input cannot be read: \(String(cString: strerror(errno)))")
      }
    }
  }
}
