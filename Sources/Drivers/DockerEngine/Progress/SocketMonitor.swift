internal import CMount
internal import Glibc

/// Reads the TCP sockets of a container's network namespace through sock_diag(7).
///
/// The kernel also announces each socket that ends, so a request that begins and ends between two samples is seen. The
/// monitor keeps the namespace alive, so it must not outlast the container.
final class SocketMonitor {
  /// `SKNLGRP_INET_TCP_DESTROY` and `SKNLGRP_INET6_TCP_DESTROY`, as a mask.
  private static let endedSocketGroups: UInt32 = 0b101
  /// `SOCK_DIAG_BY_FAMILY`
  private static let socketMessage: UInt16 = 20
  /// `NLMSG_DONE`
  private static let lastMessage: UInt16 = 3
  /// The size of `struct nlmsghdr`.
  private static let headerBytes = 16
  /// The kernel sends no larger datagram.
  private static let datagramBytes = 32 << 10
  /// A busy server ends sockets as fast as they are read.
  private static let mostEndedSockets = 4_096

  private let queries: Int32
  private let announcements: Int32
  private var buffer = [UInt8](repeating: 0, count: datagramBytes)

  /// Nil if the namespace cannot be entered, or is the node's own, whose sockets are not the container's alone.
  init?(_ process: ContainerProcess) {
    let home = tercet_open_network_namespace()
    let other = open("\(process.directory)/ns/net", O_RDONLY | O_CLOEXEC)
    defer { Self.close([home, other]) }
    var own = stat()
    var theirs = stat()
    guard fstat(home, &own) == 0, fstat(other, &theirs) == 0, own.st_ino != theirs.st_ino,
      process.isInContainer
    else { return nil }
    let queries = tercet_socket_diagnostics_in(other, home, 0)
    let announcements = tercet_socket_diagnostics_in(other, home, Self.endedSocketGroups)
    guard queries >= 0, announcements >= 0 else {
      Self.close([queries, announcements])
      return nil
    }
    self.queries = queries
    self.announcements = announcements
  }

  deinit { Self.close([queries, announcements]) }

  private static func close(_ descriptors: [Int32]) {
    for descriptor in descriptors where descriptor >= 0 { Glibc.close(descriptor) }
  }

  /// Nil if the kernel does not tell; the monitor is of no further use then.
  func sample() -> SocketSample? {
    guard let version4 = openSockets(family: AF_INET), let version6 = openSockets(family: AF_INET6) else {
      return nil
    }
    // Read last, so that a socket that ends meanwhile is in this sample.
    var sample = SocketSample(open: version4 + version6)
    for _ in 0..<Self.mostEndedSockets {
      if let messages = receive(from: announcements) {
        sample.ended += messages.compactMap { TCPSocket(message: $0.body) }
      } else if errno == ENOBUFS {
        sample.isIncomplete = true
      } else {
        return errno == EAGAIN ? sample : nil
      }
    }
    sample.isIncomplete = true
    return sample
  }

  /// The kernel prepares each part of its answer during the previous call, so nothing is waited for.
  private func openSockets(family: Int32) -> [TCPSocket]? {
    let request = Self.request(family: family)
    guard send(queries, request, request.count, 0) == request.count else { return nil }
    var sockets: [TCPSocket] = []
    while let messages = receive(from: queries) {
      for (type, body) in messages {
        // The last message has an error number.
        if type == Self.lastMessage { return body.allSatisfy { $0 == 0 } ? sockets : nil }
        guard type == Self.socketMessage, let socket = TCPSocket(message: body) else { return nil }
        sockets.append(socket)
      }
    }
    return nil
  }

  /// A `struct nlmsghdr` and a `struct inet_diag_req_v2` that ask for all sockets with their counters.
  private static func request(family: Int32) -> [UInt8] {
    func bytes(_ number: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: number) { Array($0) } }
    let length = 72
    // `NLM_F_REQUEST | NLM_F_DUMP`
    let flags: UInt16 = 0x301
    let extensions = UInt8(1) << (TCPSocket.informationAttribute - 1)
    let states = TCPSocket.State.allCases.filter { $0 != .closed }.reduce(UInt32(0)) { $0 | 1 << $1.rawValue }
    let fields: [[UInt8]] = [
      bytes(UInt32(length)), bytes(socketMessage), bytes(flags), bytes(UInt64(0)),
      [UInt8(family), UInt8(IPPROTO_TCP), extensions, 0], bytes(states),
    ]
    let request = Array(fields.joined())
    return request + [UInt8](repeating: 0, count: length - request.count)
  }

  /// The messages of one datagram; nil with `errno` if there is none.
  private func receive(from descriptor: Int32) -> [(type: UInt16, body: ArraySlice<UInt8>)]? {
    let count = recv(descriptor, &buffer, Self.datagramBytes, 0)
    guard count >= 0 else { return nil }
    var rest = Array(buffer.prefix(count))[...]
    var messages: [(type: UInt16, body: ArraySlice<UInt8>)] = []
    while rest.count >= Self.headerBytes {
      let length = Int(rest.number(at: 0) as UInt32)
      guard (Self.headerBytes...rest.count).contains(length) else { break }
      messages.append((rest.number(at: 4), rest.prefix(length).dropFirst(Self.headerBytes)))
      rest = rest.dropFirst((length + 3) & ~3)
    }
    return messages
  }
}
