internal import AsyncHTTPClient
public import Cluster
public import Logging
public import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Support
internal import Synchronization
internal import Timing

/// Tests again and again whether this node reaches the outside. One target that answers is enough.
public struct OutsideProbe: Sendable {
  public enum Target: Hashable, Sendable {
    /// The target must accept a connection.
    case tcp(host: String, port: Int)
    /// A GET must return a status from 200 to 399. Redirects are not followed.
    case http(url: String, host: String)

    /// The host alone, for logs: the rest of a URL may hold a token.
    var host: String {
      switch self {
      case .tcp(let host, _), .http(_, let host): host
      }
    }
  }

  public struct Configuration: Hashable, Sendable {
    public var targets: [Target]
    /// The pause between two rounds.
    public var intervalMilliseconds: Int
    public var timeoutMilliseconds: Int

    public init(targets: [Target], intervalMilliseconds: Int, timeoutMilliseconds: Int) {
      self.targets = targets
      self.intervalMilliseconds = intervalMilliseconds
      self.timeoutMilliseconds = timeoutMilliseconds
    }
  }

  private let configuration: Configuration
  private let group: any EventLoopGroup
  private let logger: Logger

  public init(configuration: Configuration, group: any EventLoopGroup, logger: Logger) {
    self.configuration = configuration
    self.group = group
    self.logger = logger
  }

  private var timeout: TimeAmount { .milliseconds(Int64(configuration.timeoutMilliseconds)) }

  /// Probes until cancelled, and reports the first result and each change.
  public func run(_ report: @Sendable (Observation) -> Void) async {
    var settings = HTTPClient.Configuration(
      redirectConfiguration: .disallow, timeout: .init(connect: timeout))
    // A connection that stays open would outlive many faults.
    settings.httpVersion = .http1Only
    settings.maximumUsesPerConnection = 1
    settings.connectionPool.retryConnectionEstablishment = false
    let client = HTTPClient(eventLoopGroup: group, configuration: settings)
    let detection = configuration.intervalMilliseconds + configuration.timeoutMilliseconds
    var last: Bool?
    repeat {
      let failures = await round(client)
      guard !Task.isCancelled else { break }
      let isReachable = failures == nil
      guard isReachable != last else { continue }
      last = isReachable
      if let failures {
        logger.warning(
          "the outside is unreachable", metadata: ["reason": "\(failures.joined(separator: "; "))"])
      } else {
        logger.info("the outside is reachable")
      }
      report(.outside(OutsideReport(isReachable: isReachable, detectionTime: .milliseconds(detection))))
    } while await pause(for: .milliseconds(configuration.intervalMilliseconds))
    // The shutdown fails only if the client has been shut down before.
    try? await client.shutdown()
  }

  /// Why each target has failed; nil as soon as one answers. The others are left to their timeouts.
  private func round(_ client: HTTPClient) async -> [String]? {
    let (results, continuation) = AsyncStream<String?>.makeStream()
    for target in configuration.targets {
      attempt(target, client).whenComplete { result in
        switch result {
        case .success(let failure): continuation.yield(failure.map { "\(target.host): \($0)" })
        case .failure(let error): continuation.yield("\(target.host): \(error)")
        }
      }
    }
    var failures: [String] = []
    for await failure in results.prefix(configuration.targets.count) {
      guard let failure else { return nil }
      failures.append(failure)
    }
    return failures.sorted()
  }

  /// Succeeds with nil if the target answers as it should.
  private func attempt(_ target: Target, _ client: HTTPClient) -> EventLoopFuture<String?> {
    switch target {
    case .tcp(let host, let port):
      ClientBootstrap(group: group).connectTimeout(timeout).connect(host: host, port: port).map { channel in
        channel.close(promise: nil)
        return nil
      }
    case .http(let url, _):
      group.any().flatSubmit { [timeout] in
        do {
          return client.execute(
            request: try HTTPClient.Request(url: url), delegate: StatusReader(), deadline: .now() + timeout
          ).futureResult
        } catch {
          return group.any().makeFailedFuture(error)
        }
      }
    }
  }
}

/// Judges a response by its status and drops its body.
private final class StatusReader: HTTPClientResponseDelegate {
  private let status = Mutex<UInt>(0)

  func didReceiveHead(task: HTTPClient.Task<String?>, _ head: HTTPResponseHead) -> EventLoopFuture<Void> {
    status.withLock { $0 = head.status.code }
    return task.eventLoop.makeSucceededVoidFuture()
  }

  func didFinishRequest(task: HTTPClient.Task<String?>) -> String? {
    status.withLock { (200..<400).contains($0) ? nil : "status \($0)" }
  }
}
