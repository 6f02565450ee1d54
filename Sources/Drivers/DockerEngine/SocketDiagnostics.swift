internal import CMount
internal import Glibc

/// A sock_diag(7) socket in a container's network namespace. It keeps that namespace alive, so it must not outlast the
/// container.
final class SocketDiagnostics {
  /// `SOCK_DIAG_BY_FAMILY`
  private static let socketMessage: UInt16 = 20
  /// `NLMSG_DONE`
  private static let lastMessage: UInt16 = 3
  /// The size of `struct nlmsghdr`.
  private static let headerBytes = 16
  /// The kernel sends no larger datagram.
  private static let datagramBytes = 32 << 10

  /// Whether the container runs in the node's own network namespace.
  let isInNodeNamespace: Bool
  private let descriptor: Int32
  private var buffer = [UInt8](repeating: 0, count: datagramBytes)

  /// Nil if the namespace cannot be entered.
  ///
  /// - Parameter groups: the mask of the multicast groups whose announcements `receive` returns.
  init?(of process: ContainerProcess, joining groups: UInt32 = 0) {
    let home = tercet_open_network_namespace()
    let other = open("\(process.directory)/ns/net", O_RDONLY | O_CLOEXEC)
    defer { for namespace in [home, other] where namespace >= 0 { close(namespace) } }
    var own = stat()
    var theirs = stat()
    guard fstat(home, &own) == 0, fstat(other, &theirs) == 0, process.isInContainer else { return nil }
    let descriptor = tercet_socket_diagnostics_in(other, home, groups)
    guard descriptor >= 0 else { return nil }
    self.descriptor = descriptor
    isInNodeNamespace = own.st_ino == theirs.st_ino
  }

  deinit { close(descriptor) }

  /// The TCP sockets in these states; nil if the kernel does not tell. For any state but `listening`, the kernel walks the
  /// whole machine's table of connections, which takes milliseconds.
  func sockets(in states: [TCPSocket.State]) -> [TCPSocket]? {
    guard let version4 = sockets(in: states, family: AF_INET),
      let version6 = sockets(in: states, family: AF_INET6)
    else { return nil }
    return version4 + version6
  }

  /// The kernel prepares each part of its answer during the previous call, so nothing is waited for.
  private func sockets(in states: [TCPSocket.State], family: Int32) -> [TCPSocket]? {
    let request = Self.request(for: states, family: family)
    guard send(descriptor, request, request.count, 0) == request.count else { return nil }
    var sockets: [TCPSocket] = []
    while let messages = receive() {
      for (type, body) in messages {
        // The last message has an error number.
        if type == Self.lastMessage { return body.allSatisfy { $0 == 0 } ? sockets : nil }
        guard type == Self.socketMessage, let socket = TCPSocket(message: body) else { return nil }
        sockets.append(socket)
      }
    }
    return nil
  }

  /// A `struct nlmsghdr` and a `struct inet_diag_req_v2` that ask for the sockets with their counters.
  private static func request(for states: [TCPSocket.State], family: Int32) -> [UInt8] {
    func bytes(_ number: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: number) { Array($0) } }
    let length = 72
    // `NLM_F_REQUEST | NLM_F_DUMP`
    let flags: UInt16 = 0x301
    let extensions = UInt8(1) << (TCPSocket.informationAttribute - 1)
    let stateMask = states.reduce(UInt32(0)) { $0 | 1 << $1.rawValue }
    let fields: [[UInt8]] = [
      bytes(UInt32(length)), bytes(socketMessage), bytes(flags), bytes(UInt64(0)),
      [UInt8(family), UInt8(IPPROTO_TCP), extensions, 0], bytes(stateMask),
    ]
    let request = Array(fields.joined())
    return request + [UInt8](repeating: 0, count: length - request.count)
  }

  /// The messages of one datagram; nil with `errno` if there is none.
  func receive() -> [(type: UInt16, body: ArraySlice<UInt8>)]? {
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
