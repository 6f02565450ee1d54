package import NIOCore
import NIOPosix
import NIOSSL

/// Reads a server's certificate, valid or not, and ends the handshake there.
package enum ServedCertificate {
  /// Its end in milliseconds since 1970; nil if the server shows none, or if its address is refused.
  package static func expiry(
    host: String, port: Int, refuses: @Sendable (SocketAddress?) -> Bool = { _ in false }
  ) async -> Int64? {
    var tls = TLSConfiguration.makeClientConfiguration()
    tls.certificateVerification = .noHostnameVerification
    tls.trustRoots = .certificates([])
    guard let context = try? NIOSSLContext(configuration: tls) else { return nil }
    let name = (try? SocketAddress(ipAddress: host, port: port)) == nil ? host : nil
    let (ends, continuation) = AsyncStream.makeStream(of: Int64.self)
    let bootstrap = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(.seconds(5))
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          let handler = try NIOSSLClientHandler(context: context, serverHostname: name) {
            (chain: [NIOSSLCertificate], verdict: EventLoopPromise<NIOSSLVerificationResult>) in
            if let leaf = chain.first { continuation.yield(Int64(leaf.notValidAfter) * 1_000) }
            verdict.succeed(.failed)
          }
          try channel.pipeline.syncOperations.addHandler(handler)
        }
      }
    guard let channel = try? await bootstrap.connect(host: host, port: port).get() else { return nil }
    defer { channel.close(promise: nil) }
    if refuses(channel.remoteAddress) { return nil }
    channel.closeFuture.whenComplete { _ in continuation.finish() }
    let timeout = channel.eventLoop.scheduleTask(in: .seconds(5)) { continuation.finish() }
    defer { timeout.cancel() }
    for await end in ends { return end }
    return nil
  }
}
