import Cluster
import Glibc

/// One try of a step, on a non-blocking socket. The kernel keeps its answer until `advance` is called, however late.
struct ProbeAttempt {
  private let step: DataPathStep
  private let address: IPAddress
  private let socket: Descriptor
  private var hasSent = false
  /// The outcome, or nil while nothing has come back.
  private(set) var outcome: StepHistory.Outcome?
  /// The attempt's age, in rounds.
  var age = 0

  init(_ step: DataPathStep, to address: IPAddress, gateway: IPAddress, in namespace: ProbeNamespace)
    throws(NetworkError)
  {
    self.step = step
    self.address = address
    socket = try namespace.socket(isStream: step != .name)
    var enabled: Int32 = 1
    setsockopt(socket.number, Int32(IPPROTO_IP), IP_RECVERR, &enabled, socklen_t(MemoryLayout<Int32>.size))
    let (host, port) =
      switch step {
      case .name: (gateway, 53)
      case .service: (address, ClusterNetwork.probeServicePort)
      case .database: (address, 5432)
      case .peer: (address, ClusterNetwork.probeTaskPort)
      }
    let code = socket.call(connect, host, port: port)
    if code == 0 || code == EINPROGRESS { advance() } else { outcome = outcome(ofError: code) }
  }

  mutating func advance() {
    guard outcome == nil || outcome == .waiting else { return }
    if !hasSent {
      let request = request
      guard send(socket.number, request, request.count, Int32(MSG_NOSIGNAL)) >= 0 else {
        outcome = outcome(ofError: errno)
        return
      }
      hasSent = true
      if case .peer = step {
        outcome = .passed
        return
      }
      // Otherwise the server's process would wait until the next round, or for its keepalives if the zones are cut
      // meanwhile. The guard of a fenced primary has to watch it, because it might become a session.
      if case .database = step { shutdown(socket.number, Int32(SHUT_WR)) }
      if step != .name { outcome = .waiting }
    }
    var answer = [UInt8](repeating: 0, count: 512)
    let count = recv(socket.number, &answer, answer.count, 0)
    outcome = count < 0 ? outcome(ofError: errno) : outcome(ofAnswer: answer.prefix(count))
  }

  private var request: [UInt8] {
    switch step {
    case .name:
      // RFC 1035, 4.1: a header with one question, the name, type A and class IN.
      [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0]
        + ClusterNetwork.probeName.split(separator: ".").flatMap { [UInt8($0.utf8.count)] + Array($0.utf8) }
        + [0, 0, 1, 0, 1]
    // HAProxy would repeat a GET.
    case .service: Array("OPTIONS / HTTP/1.1\r\nhost: \(ClusterNetwork.probeName)\r\n\r\n".utf8)
    // A GSSENCRequest. Postgres answers with one byte, and does not log a client that leaves then, as it does after
    // an SSLRequest.
    case .database: [0, 0, 0, 8, 0x04, 0xD2, 0x16, 0x30]
    case .peer: []
    }
  }

  private func outcome(ofAnswer answer: ArraySlice<UInt8>) -> StepHistory.Outcome {
    switch step {
    case .name: answer.suffix(4).elementsEqual(address.bytes) ? .passed : .failed(.wrongAnswer)
    // A request that arrives gets no answer, so this one is HAProxy's error page.
    case .service: .failed(answer.isEmpty ? .closed : .wrongAnswer)
    case .database, .peer: answer.isEmpty ? .failed(.closed) : .passed
    }
  }

  private func outcome(ofError code: Int32) -> StepHistory.Outcome? {
    // A firewall's ICMP message causes the same ECONNREFUSED as a reset, but also enters the error queue.
    var byte: UInt8 = 0
    if recv(socket.number, &byte, 1, Int32(MSG_ERRQUEUE)) >= 0 { return .failed(.refused) }
    switch (code, step) {
    case (EAGAIN, _): return outcome
    case (ECONNREFUSED, .peer), (ECONNRESET, .peer): return .passed
    case (ECONNRESET, _), (EPIPE, _): return .failed(.closed)
    case (ETIMEDOUT, _): return .failed(.dropped)
    default: return .failed(.refused)
    }
  }
}
