// See `RawSocketAddress`.
import CMount
public import Cluster
import Glibc
import Support
import Synchronization

/// Finds paths to other nodes on which large packets vanish without an ICMP error, so that connections open and then stall.
///
/// It sends one TCP segment of a chosen size, and waits for the other kernel's acknowledgement. So it needs no ping and no
/// port of its own, and it passes where path MTU discovery or a clamped MSS makes TCP work.
public final class PacketSizeProbe: Sendable {
  /// A listening port of another node.
  public struct Target: Hashable, Sendable {
    public var node: String
    public var address: String
    public var port: Int
    /// The bytes that the tunnel adds on the way; 0 outside it.
    var overhead = 0

    public init(node: String, address: String, port: Int) {
      self.node = node
      self.address = address
      self.port = port
    }
  }

  private enum Outcome: Equatable {
    case passed
    /// With the size of the packet.
    case lost(Int)
    case unreachable
  }

  private struct Targets {
    var direct: [Target] = []
    var tunnelled: [Target] = []
  }

  /// Every IPv4 path carries it.
  private static let smallest = 576

  private let targets = Mutex(Targets())
  private let interval: Swift.Duration

  /// - Parameter intervalMilliseconds: between two rounds. A round tries one target, and those that have failed.
  public init(intervalMilliseconds: Int = 2_000) { interval = .milliseconds(intervalMilliseconds) }

  /// It does not block.
  public func configure(_ direct: [Target]) { targets.withLock { $0.direct = direct } }

  func configure(_ topology: NetworkPlan.Topology?) {
    let tunnelled = (topology?.peers ?? []).map { peer in
      var target = Target(
        node: peer.name, address: "\(peer.subnet.gateway)", port: ClusterNetwork.resolverPort)
      target.overhead = (topology?.overhead ?? 0) + (topology?.encryption == .on ? 10 : 0)
      return target
    }
    targets.withLock { $0.tunnelled = tunnelled }
  }

  /// Probes until cancelled, and reports each change. A limit counts once two rounds have found it.
  public func run(_ report: @Sendable ([Problem]) -> Void) async {
    var limits: [Target: (bytes: Int, isConfirmed: Bool)] = [:]
    var round = 0
    var last = [Problem]()
    while await nextTick(of: interval) {
      let all = targets.withLock { $0.direct + $0.tunnelled }
      limits = limits.filter { all.contains($0.key) }
      round += 1
      for (place, target) in all.enumerated() where place == round % all.count || limits[target] != nil {
        let before = limits[target]
        limits[target] = await Self.limit(to: target, expecting: before?.bytes).map {
          ($0, before?.isConfirmed == true || $0 == before?.bytes)
        }
      }
      var problems: [Problem] = []
      for target in all where !problems.contains(where: { $0.subject == target.node }) {
        guard let limit = limits[target], limit.isConfirmed else { continue }
        problems.append(Self.problem(limit.bytes + target.overhead, target, all))
      }
      if problems != last { report(problems) }
      last = problems
    }
  }

  private static func problem(_ bytes: Int, _ target: Target, _ all: [Target]) -> Problem {
    let overhead = all.contains { $0.address.contains(":") } ? 70 : 50
    let remedy =
      all.contains { $0.overhead > 0 }
      ? "run `tercet network enable --mtu \(bytes - overhead)`"
      : "set the MTU of both nodes' interfaces to \(bytes)"
    return Problem(
      .packetsDropped,
      "packets of more than \(bytes) bytes vanish on the way to \(target.node), so "
        + "\(target.overhead > 0 ? "the tunnel's " : "")connections stall; repair the path, or \(remedy)",
      subject: target.node)
  }

  /// The largest packet that arrives; nil if all do, or none.
  ///
  /// - Parameter expected: is tried first.
  private static func limit(to target: Target, expecting expected: Int?) async -> Int? {
    guard case .lost(var failing) = await send(.max, to: target), await send(smallest, to: target) == .passed
    else {
      return nil
    }
    var passing = smallest
    var guesses = expected.map { [$0 + 1, $0] } ?? []
    while failing - passing > 1 {
      let size =
        guesses.popLast().flatMap { $0 > passing && $0 < failing ? $0 : nil } ?? (passing + failing) / 2
      switch await send(size, to: target) {
      case .passed: passing = size
      case .lost: failing = size
      case .unreachable: return nil
      }
    }
    // A link that loses packets at random rarely loses the same size again.
    return await send(failing, to: target) == .lost(failing) ? passing : nil
  }

  /// - Parameter size: of the IP packet; at most as large as the connection's own.
  private static func send(_ size: Int, to target: Target) async -> Outcome {
    let began = ContinuousClock.now
    guard let socket = await connect(to: target), let segment = socket.option(TCP_MAXSEG, as: Int32.self),
      let info = socket.option(TCP_INFO, as: UInt64.self)
    else { return .unreachable }
    // The sixth byte of `tcp_info` tells whether each segment has a timestamp.
    let headers = (target.address.contains(":") ? 60 : 40) + (info.littleEndian >> 40 & 1 == 1 ? 12 : 0)
    let count = min(size - headers, Int(segment), 16_000)
    // The start of a longer TLS record, and of a DNS message: the server waits for the rest, and logs nothing.
    let bytes: [UInt8] = [0x16, 0x03, 0x01, 0x40, 0x00] + [UInt8](repeating: 0, count: max(count - 5, 0))
    guard Glibc.send(socket.number, bytes, bytes.count, Int32(MSG_NOSIGNAL)) == bytes.count else {
      return .unreachable
    }
    // Time for two retransmissions.
    let patience = Swift.Duration.milliseconds(800) + (ContinuousClock.now - began) * 4
    let hasArrived = try? await waitUntil(every: .milliseconds(50), within: patience) {
      var unacknowledged: Int32 = 0
      // A reset is an answer too.
      return ioctl(socket.number, UInt(TIOCOUTQ), &unacknowledged) != 0 || unacknowledged == 0
        || socket.isReady(for: POLLIN)
    }
    return hasArrived.map { $0 ? .passed : .lost(count + headers) } ?? .unreachable
  }

  private static func connect(to target: Target) async -> Descriptor? {
    guard let address = IPAddress(target.address) else { return nil }
    let type = Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
    guard
      let socket = try? Descriptor(Glibc.socket(address.isIPv6 ? AF_INET6 : AF_INET, type, 0), from: "socket")
    else { return nil }
    // Closing resets the connection, so that the kernel does not go on with a lost segment.
    var reset = linger(l_onoff: 1, l_linger: 0)
    setsockopt(socket.number, SOL_SOCKET, SO_LINGER, &reset, socklen_t(MemoryLayout<linger>.size))
    guard [0, EINPROGRESS].contains(RawSocketAddress(address, port: target.port).connect(socket)) else {
      return nil
    }
    let isOpen = try? await waitUntil(every: .milliseconds(50), within: .seconds(1)) {
      socket.isReady(for: POLLOUT)
    }
    return isOpen == true ? socket : nil
  }
}

extension Descriptor {
  /// True also after an error.
  fileprivate func isReady(for event: Int32) -> Bool {
    var request = pollfd(fd: number, events: Int16(event), revents: 0)
    return poll(&request, 1, 0) > 0
  }

  /// The first bytes of a TCP option.
  fileprivate func option<Value: FixedWidthInteger & BitwiseCopyable>(_ name: Int32, as type: Value.Type)
    -> Value?
  {
    var value = Value.zero
    var length = socklen_t(MemoryLayout<Value>.size)
    return getsockopt(number, Int32(IPPROTO_TCP), name, &value, &length) == 0 ? value : nil
  }
}
