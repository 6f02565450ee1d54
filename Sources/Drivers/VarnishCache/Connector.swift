import Crypto
import Foundation
import NIOCore
import NIOPosix

typealias CommandLine = Line<Command, CommandReply>
typealias PurgeLine = Line<PurgeText, Int>

/// Opens connections to one Varnish.
struct Connector: Sendable {
  let configuration: VarnishCache.Configuration
  let group: any EventLoopGroup

  /// Connects to the command line and answers its challenge.
  func openCommandLine() async throws(VarnishError) -> CommandLine {
    let greeting = group.next().makePromise(of: [CommandReply].self)
    let line = try await CommandLine.open(
      to: configuration.commandLine, on: group, decoder: CommandReplyDecoder(),
      connectTimeoutMilliseconds: configuration.connectTimeoutMilliseconds,
      replyTimeoutMilliseconds: configuration.replyTimeoutMilliseconds, greeting: greeting)
    do throws(VarnishError) {
      try await authenticate(line, greeting: greeting.futureResult)
    } catch {
      await line.close()
      throw error
    }
    return line
  }

  /// Connects to the purge address and verifies that Varnish accepts purges there: another server may answer
  /// 200 to any request.
  ///
  /// - Parameter timeoutMilliseconds: the longest silence while a response is due.
  func openPurgeLine(timeoutMilliseconds timeout: Int) async throws(VarnishError) -> PurgeLine {
    guard let endpoint = configuration.purges else {
      preconditionFailure("a cache without an address for purges is driven by its command line alone")
    }
    let line = try await PurgeLine.open(
      to: endpoint, on: group, decoder: PurgeReplyDecoder(),
      connectTimeoutMilliseconds: configuration.connectTimeoutMilliseconds, replyTimeoutMilliseconds: timeout)
    // The first response gets the short timeout, since it waits for no page.
    let limit = configuration.replyTimeoutMilliseconds
    let deadline =
      timeout <= limit
      ? nil
      : line.channel.eventLoop.scheduleTask(in: .milliseconds(Int64(limit))) {
        line.channel.pipeline.fireErrorCaught(VarnishError.timedOut(endpoint, milliseconds: limit))
      }
    defer { deadline?.cancel() }
    do throws(VarnishError) {
      let status = try await line.send([.question])[0]
      guard status == PurgeText.answerToQuestion else { throw .takesNoPurges(endpoint, status: status) }
    } catch {
      await line.close()
      throw error
    }
    return line
  }

  private func authenticate(
    _ line: CommandLine, greeting: EventLoopFuture<[CommandReply]>
  ) async throws(VarnishError) {
    let reply: CommandReply
    do { reply = try await greeting.get()[0] } catch { throw VarnishError(error, at: line.endpoint) }
    // Without a secret Varnish greets with its banner.
    if reply.isSuccess { return }
    guard reply.status == 107, reply.text.utf8.count >= 32 else {
      throw .unexpectedReply(line.endpoint, status: reply.status)
    }
    let secret = try await readSecret()
    let digest = authenticationDigest(challenge: Array(reply.text.utf8.prefix(32)), secret: secret)
    let answers = try await line.send([.authenticate(digest)])
    guard answers.allSatisfy(\.isSuccess) else {
      throw .secretRefused(line.endpoint, path: configuration.secretFile)
    }
  }

  /// Read for each connection, because the secret may change when Varnish restarts.
  private func readSecret() async throws(VarnishError) -> [UInt8] {
    let path = configuration.secretFile
    do {
      // Keep a slow disk from blocking the cooperative pool.
      return try await NIOThreadPool.singleton.runIfActive {
        Array(try Data(contentsOf: URL(fileURLWithPath: path)))
      }
    } catch {
      throw .secretUnreadable(path: path)
    }
  }
}

/// The answer to a challenge: SHA-256 of the challenge, a line feed, the secret, the challenge and a line feed, in
/// hexadecimal (`man varnish-cli`, "Authentication").
package func authenticationDigest(challenge: [UInt8], secret: [UInt8]) -> String {
  let lineFeed: [UInt8] = [0x0A]
  return SHA256.hash(data: challenge + lineFeed + secret + challenge + lineFeed)
    .map { byte in
      let digits = String(byte, radix: 16)
      return digits.count == 1 ? "0" + digits : digits
    }
    .joined()
}
