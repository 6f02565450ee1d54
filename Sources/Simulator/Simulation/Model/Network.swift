import Timing

/// The links between machines. A message's delay, loss or duplication is drawn from its link and its number.
struct Network: Sendable {
  private struct Link: Sendable {
    var quality = LinkQuality.usual
    var isCut = false
    var frozenEnds = 0
    var isOpen: Bool { !isCut && frozenEnds == 0 }
    /// After a cut, messages wait until then for a new connection.
    var reconnectedAt = Instant.origin
    /// Messages sent before this time are held until then.
    var cloggedUntil = Instant.origin
    var sent: UInt64 = 0
    /// The highest number of a message that has arrived, and its value when the receiver's manager last started.
    var arrived: UInt64 = 0
    var arrivedBeforeStart: UInt64 = 0
    /// Rises when the link is cut, which loses the messages in flight.
    var epoch: UInt64 = 0
    var cutSince = Instant.never
    /// The last epoch in which the sender gave up its connection.
    var abandonedEpoch: UInt64 = 0
  }

  /// Longer frames get lost, as they do between managers (`Peers.Limits.frameBytes`).
  static let maximumFrameBytes = 4 << 20

  private let chance: Chance
  private let count: Int
  private var links: [Link]
  private(set) var lost = 0
  /// The longest that managers take to notice that a link works again.
  var reconnectsWithin = Duration.zero

  init(machines: Int, chance: Chance) {
    self.chance = chance
    count = machines
    links = Array(repeating: Link(), count: machines * machines)
  }

  private func number(_ from: Int, _ to: Int) -> Int { from * count + to }

  /// One copy of a message on its way.
  struct Flight: Hashable, Sendable {
    var delay: Duration
    var epoch: UInt64
    var message: UInt64
  }

  /// Sends the next message: returns no flight if it is lost, two if it is duplicated.
  mutating func send(from: Int, to: Int, at now: Instant) -> [Flight] {
    let number = number(from, to)
    links[number].sent += 1
    let link = links[number]
    let identity = UInt64(number)
    guard link.isOpen, !chance.occurs(link.quality.lost, .loss, identity, link.sent) else {
      lost += 1
      return []
    }
    var flights = [
      Flight(delay: delay(link, identity, link.sent, at: now), epoch: link.epoch, message: link.sent)
    ]
    if chance.occurs(link.quality.duplicated, .duplication, identity, link.sent) {
      let later = delay(link, identity, link.sent | 1 << 63, at: now)
      flights.append(Flight(delay: later, epoch: link.epoch, message: link.sent))
    }
    return flights
  }

  private func delay(_ link: Link, _ identity: UInt64, _ message: UInt64, at now: Instant) -> Duration {
    let quality = link.quality
    let jitter = chance.below(UInt64(quality.jitter.nanoseconds) + 1, .delay, identity, message)
    var delay = quality.delay + Duration(nanoseconds: Int64(jitter))
    if chance.occurs(quality.reordered, .reordering, identity, message) { delay = delay * 10 }
    return (max(link.cloggedUntil, link.reconnectedAt, now) - now) + delay
  }

  /// Whether a message on its way still arrives.
  mutating func arrives(_ flight: Flight, from: Int, to: Int) -> Bool {
    let link = links[number(from, to)]
    guard link.epoch == flight.epoch, flight.message > link.arrivedBeforeStart else {
      lost += 1
      return false
    }
    links[number(from, to)].arrived = max(link.arrived, flight.message)
    return true
  }

  /// A new process has new connections. It gets no message that is older than one which came over the former ones.
  mutating func noteStart(of machine: Int) {
    for other in 0..<count {
      links[number(other, machine)].arrivedBeforeStart = links[number(other, machine)].arrived
    }
  }

  /// Whether both directions work, as a TCP connection needs.
  func connects(_ one: Int, _ other: Int) -> Bool {
    one == other || (links[number(one, other)].isOpen && links[number(other, one)].isOpen)
  }

  /// Whether a datagram would arrive without being held.
  func passes(from: Int, to: Int, at now: Instant) -> Bool {
    links[number(from, to)].isOpen && links[number(from, to)].cloggedUntil <= now
  }

  /// Whether the link is within the design's limits for delay and loss.
  func isSound(from: Int, to: Int, at now: Instant) -> Bool {
    let quality = links[number(from, to)].quality
    return passes(from: from, to: to, at: now) && quality.delay + quality.jitter <= .milliseconds(50)
      && quality.lost <= 10_000
  }

  /// For how long there has been no connection; zero while there is one.
  func silence(_ one: Int, _ other: Int, at now: Instant) -> Duration {
    guard one != other else { return .zero }
    let since = min(links[number(one, other)].cutSince, links[number(other, one)].cutSince)
    return since == .never ? .zero : now - since
  }

  /// The links whose senders now give up their connections, once in each cut.
  mutating func takeSilentLinks(at now: Instant) -> [(from: Int, to: Int)] {
    guard reconnectsWithin > .zero else { return [] }
    let silent = links.indices.filter {
      !links[$0].isOpen && links[$0].abandonedEpoch != links[$0].epoch
        && now - links[$0].cutSince >= .milliseconds(400)
    }
    for number in silent { links[number].abandonedEpoch = links[number].epoch }
    return silent.map { ($0 / count, $0 % count) }
  }

  /// The usual time from one machine to another.
  func delay(from: Int, to: Int) -> Duration { links[number(from, to)].quality.delay }

  // MARK: Faults

  func hasFault(usual: [LinkQuality], at now: Instant) -> Bool {
    zip(links, usual).contains { !$0.isOpen || $0.cloggedUntil > now || $0.quality != $1 }
  }

  mutating func cut(from: Int, to: Int, at now: Instant) { change(from, to, at: now) { $0.isCut = true } }

  mutating func mend(from: Int, to: Int, at now: Instant) { change(from, to, at: now) { $0.isCut = false } }

  mutating func setFrozen(_ isFrozen: Bool, _ machine: Int, at now: Instant) {
    for other in 0..<count {
      for (from, to) in [(machine, other), (other, machine)] {
        change(from, to, at: now) { $0.frozenEnds += isFrozen ? 1 : -1 }
      }
    }
  }

  private mutating func change(_ from: Int, _ to: Int, at now: Instant, _ body: (inout Link) -> Void) {
    guard from != to else { return }
    var link = links[number(from, to)]
    let wasOpen = link.isOpen
    body(&link)
    if wasOpen, !link.isOpen {
      link.epoch = link.epoch + 1
      link.cutSince = now
    } else if !wasOpen, link.isOpen {
      let longest = UInt64(min(reconnectsWithin, now - link.cutSince).nanoseconds)
      let wait = chance.below(longest + 1, .reconnection, UInt64(number(from, to)), link.epoch)
      link.reconnectedAt = now + Duration(nanoseconds: Int64(wait))
      link.cutSince = .never
    }
    links[number(from, to)] = link
  }

  mutating func heal(from: Int, to: Int, at now: Instant) {
    mend(from: from, to: to, at: now)
    links[number(from, to)].cloggedUntil = .origin
  }

  mutating func setQuality(_ quality: LinkQuality, from: Int, to: Int) {
    links[number(from, to)].quality = quality
  }

  mutating func clog(from: Int, to: Int, until: Instant) { links[number(from, to)].cloggedUntil = until }
}
