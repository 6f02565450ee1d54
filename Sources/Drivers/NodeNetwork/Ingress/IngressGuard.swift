import Cluster
import Glibc
import Guards
import Support
import Timing

/// The process that carries out `IngressFence` on one node. It extends and removes the addresses that the node's
/// record lists, and ends when that has had no ingress for a while.
public struct IngressGuard {
  /// The first argument with which the guard program is started; the second is the record's directory.
  public static let command = "guard-ingress"
  /// The limit is about 3 s. By the clock, a stall of this process would end it.
  private static let idleStepLimit = 30

  private let directory: String
  private var record = IngressRecord()
  private var fence = IngressFence(at: Self.now)
  private var channel = GuardChannel()
  private var nextExtension = Instant.origin
  private var socket: Descriptor?
  private var socketAddress: IPAddress?
  private var lastStatus: String?

  private static var now: Instant { Instant(nanoseconds: GuardProcess.nanosecondsSinceBoot) }

  private init(directory: String) { self.directory = directory }

  /// Returns at once if the directory has a guard already.
  public static func run(directory: String) async {
    guard GuardProcess.become(in: directory) else { return }
    var own = IngressGuard(directory: directory)
    var idleSteps = 0
    while idleSteps < idleStepLimit, GuardProcess.isOwn(directory) {
      let next = now + IngressFence.interval
      await own.step()
      idleSteps = own.record.claims.isEmpty && own.record.addresses.isEmpty ? idleSteps + 1 : 0
      own.listen(until: next)
    }
  }

  private mutating func step() async {
    record = IngressRecord(in: directory)
    let now = Self.now
    // After the record: tercetd renews the lease before it records a new address.
    if let renewal = GuardProcess.takeRenewal() {
      fence.renew(at: now, tolerance: Tolerance(leasedMilliseconds: renewal.toleranceMilliseconds))
    }
    fence.adopt(record.claims, on: record.node, peers: record.peers)
    fence.step(at: now)
    openSocket()
    let question = fence.question
    for peer in record.peers where peer.isManager && peer.name != record.node && !question.isEmpty {
      send(channel.question(question, to: peer.name, record, at: Self.now), to: peer.name)
    }
    writeStatus(at: now)
    let dropped = extendAddresses() + record.addresses.filter { !fence.keeps($0.stack, at: now) }
    guard !dropped.isEmpty, let host = try? HostInterfaces.read() else { return }
    let commands = dropped.filter { $0.exists(on: host) }.map { "address delete \($0.target)" }
    // The next step repeats it.
    try? await Tool.runIP(commands)
  }

  /// Returns the addresses that tercetd has given up meanwhile, which the extension may have added again.
  private mutating func extendAddresses() -> [IngressRecord.Binding] {
    let now = Self.now
    let proven = record.lastingAddresses.filter { fence.extends($0.stack, at: now) }
    guard now >= nextExtension, !proven.isEmpty, let host = try? HostInterfaces.read() else { return [] }
    nextExtension = now + .milliseconds(AddressLifetime.intervalMilliseconds)
    let extended = proven.filter { $0.exists(on: host) || fence.restores($0.stack, at: now) }
    // tercetd extends them too, and reports a failure.
    for binding in extended { try? AddressLifetime.extend(binding, tolerance: fence.tolerance) }
    let lasting = IngressRecord(in: directory).lastingAddresses
    return extended.filter { each in !lasting.contains { $0.target == each.target } }
  }

  /// Behind NAT no interface has the node's address.
  private mutating func openSocket() {
    guard let own = record.address(of: record.node), socket == nil || own != socketAddress else { return }
    socket = nil
    socketAddress = own
    guard let new = try? Descriptor.socket(own.isIPv6 ? AF_INET6 : AF_INET) else { return }
    let wildcard = IPAddress(bytes: [UInt8](repeating: 0, count: own.bytes.count))
    if [own, wildcard].contains(where: { RawSocketAddress($0, port: IngressPlan.guardPort).bind(new) }) {
      socket = new
    }
  }

  private func send(_ datagram: [UInt8]?, to node: String) {
    guard let datagram, let socket, let address = record.address(of: node) else { return }
    RawSocketAddress(address, port: IngressPlan.guardPort).send(datagram, through: socket)
  }

  private mutating func listen(until end: Instant) {
    repeat {
      var waiting = pollfd(fd: socket?.number ?? -1, events: Int16(POLLIN), revents: 0)
      guard poll(&waiting, 1, Int32(max(0, (end - Self.now).milliseconds + 1))) > 0,
        let datagram = socket?.receive(), let source = datagram.sender,
        let message = channel.open(datagram.packet, from: source, record, at: Self.now)
      else { continue }
      switch message.kind {
      case .question:
        // A question that may be a replay leaves no trace. Its answer lets a real holder send a fresh one.
        var asked = fence
        let answer = asked.answer(message.claims, at: Self.now)
        if message.isFresh { fence = asked }
        send(channel.answer(answer, to: message, record, at: Self.now), to: message.sender)
      case .answer:
        if message.isFresh { fence.take(message.claims, from: message.sender, at: Self.now) }
      }
    } while Self.now < end
  }

  private mutating func writeStatus(at now: Instant) {
    let words = ["heard"] + fence.heardStacks(at: now) + ["\nsilent"] + fence.silentManagers(at: now)
    let text = words.joined(separator: " ") + "\n"
    guard text != lastStatus else { return }
    let isWritten = (try? AtomicFile(directory + "/status").write(Array(text.utf8), mode: 0o600)) != nil
    lastStatus = isWritten ? text : nil
  }

  /// The running guard's findings; nil if none runs.
  static func status(in directory: String) -> (heardStacks: [String], silentManagers: [String])? {
    guard GuardProcess.running(in: directory) != nil else { return nil }
    let rows = lines(of: directory + "/status")
    func list(_ kind: String) -> [String] { Array(rows.first { $0.first == kind }?.dropFirst() ?? []) }
    return (list("heard"), list("silent"))
  }
}

extension Tool {
  /// Runs all commands, even if one fails.
  static func runIP(_ commands: [String]) async throws(NetworkError) {
    guard !commands.isEmpty else { return }
    try await Tool.ip.run(["-force", "-batch", "-"], input: commands.joined(separator: "\n") + "\n")
  }
}
