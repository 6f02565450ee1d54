public import ClusterAuthority
public import Raft

extension Peers {
  /// A peer and its address.
  public struct Member: Hashable, Sendable {
    public var node: NodeID
    /// For logs.
    public var name: String
    /// An IP address or a DNS name.
    public var host: String
    public var port: Int

    public init(node: NodeID, name: String, host: String, port: Int) {
      self.node = node
      self.name = name
      self.host = host
      self.port = port
    }
  }

  /// The settings of the peer transport.
  public struct Configuration: Sendable {
    /// This node's certificate, key and trusted authority. The node and the cluster are those of the
    /// certificate.
    public var credentials: Credentials
    /// This manager's disk.
    public var incarnation: Incarnation
    /// For the others' status and logs; ASCII, cut off at 255 bytes.
    public var softwareVersion: String
    /// The address to listen on.
    public var host: String
    /// The port to listen on; 0 takes a free one.
    public var port: Int
    /// The other managers. This one may be among them and is left out.
    public var members: [Member]
    public var limits = Limits()
    public var timings = Timings()

    public init(
      credentials: Credentials, incarnation: Incarnation, softwareVersion: String, host: String, port: Int,
      members: [Member]
    ) {
      self.credentials = credentials
      self.incarnation = incarnation
      self.softwareVersion = softwareVersion
      self.host = host
      self.port = port
      self.members = members
    }
  }

  /// Resource limits for peers and unauthenticated connections.
  public struct Limits: Hashable, Sendable {
    /// The longest frame, in bytes; equal on all managers.
    public var frameBytes = 4 << 20
    /// The queue limits of a connected peer: frames, and bytes (at least one frame's).
    public var queuedFrames = 8192
    public var queuedBytes = 16 << 20
    /// How many frames are kept for a peer that is not connected. Few, because frames older than an election
    /// would only delay current ones when the peer returns.
    public var keptFrames = 64
    /// The most unauthenticated connections. One more closes the oldest of them, so that a flood of silent
    /// connections cannot lock the members out.
    public var unknownConnections = 64

    public init() {}
  }

  /// Timeouts and redial intervals.
  public struct Timings: Hashable, Sendable {
    /// For TCP to connect.
    public var connect = Duration.milliseconds(500)
    /// For TLS and the hellos, on the side that dials. It doubles after each attempt that took too long, up to
    /// `acceptance`: a peer that is too busy for one greeting would only get busier with more of them.
    public var greeting = Duration.seconds(2)
    /// For TLS and the hello, on the side that accepts. `silence` ends a greeting on a cut link sooner.
    public var acceptance = Duration.seconds(30)
    /// From the start of an attempt that failed to the start of the next: doubled each time, with jitter.
    public var shortestRedial = Duration.milliseconds(50)
    /// Half a second bounds how late the end of a long outage is noticed, for two packets a second and peer.
    public var longestRedial = Duration.milliseconds(500)
    /// How long sent bytes may stay unacknowledged before the connection is closed.
    public var silence = Duration.seconds(2)

    public init() {}

    func greeting(afterTimeouts timeouts: Int) -> Duration {
      RetryPolicy(first: greeting, limit: max(greeting, acceptance)).delay(afterFailures: timeouts + 1)
    }

    /// Drawn from the upper half of the backoff, so that managers that lost each other at once do not dial in step.
    package func redialDelay(afterFailures failures: Int, using generator: inout some RandomNumberGenerator)
      -> Duration
    {
      let whole = RetryPolicy(first: shortestRedial, limit: longestRedial).delay(afterFailures: failures)
        .nanoseconds
      return Duration(nanoseconds: Int64.random(in: whole / 2...whole, using: &generator))
    }
  }
}

extension Peers.Configuration {
  /// Refuses values that cannot work together.
  func check() throws(PeersError) {
    for (name, value) in [
      ("frameBytes", limits.frameBytes), ("queuedFrames", limits.queuedFrames),
      ("keptFrames", limits.keptFrames), ("unknownConnections", limits.unknownConnections),
    ] where value < 1 {
      throw .badConfiguration("\(name) is \(value); it must be at least 1")
    }
    guard limits.frameBytes < 1 << 31 else {
      throw .badConfiguration("frameBytes is \(limits.frameBytes); it must be under 2 GiB")
    }
    guard limits.queuedBytes >= limits.frameBytes else {
      throw .badConfiguration(
        "queuedBytes is \(limits.queuedBytes); it must hold one frame of \(limits.frameBytes) bytes")
    }
    guard timings.shortestRedial > .zero, timings.shortestRedial <= timings.longestRedial else {
      throw .badConfiguration("shortestRedial must be positive and at most longestRedial")
    }
  }
}
