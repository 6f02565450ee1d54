import Raft

/// Keyed randomness: each value is derived from the seed and a key, not from one shared stream. Removing an
/// event from a simulation therefore leaves all other values unchanged, which shrinking depends on.
///
/// The mixing is SplitMix64's (Steele, Lea, Flood: "Fast splittable pseudorandom number generators", 2014),
/// because the standard library's generators may change between versions.
public struct Chance: Hashable, Sendable {
  public let seed: UInt64

  public init(_ seed: UInt64) { self.seed = seed }

  /// The first part of a key. The raw values are part of every seed's meaning: append, never reorder.
  public enum Domain: UInt64, Sendable {
    case nonce = 1
    case delay, loss, duplication, reordering
    case write, tear
    case action, observation
    case client, wallClock
    case scenario, incident, setting
    case lateFetch
    case comparison
    case walFlush, walReplay, walTear
    case overtaken
    case work
    case reconnection
  }

  /// 64 random bits for a key.
  public func draw(_ domain: Domain, _ first: UInt64 = 0, _ second: UInt64 = 0) -> UInt64 {
    var bits = Chance.mix(seed &+ domain.rawValue &* 0x9e37_79b9_7f4a_7c15)
    bits = Chance.mix(bits ^ (first &* 0xd6e8_feb8_6659_fd93))
    return Chance.mix(bits &+ second &* 0xa076_1d64_78bd_642f)
  }

  /// A number in `0..<bound`.
  public func below(_ bound: UInt64, _ domain: Domain, _ first: UInt64 = 0, _ second: UInt64 = 0) -> UInt64 {
    draw(domain, first, second).multipliedFullWidth(by: bound).high
  }

  /// True for `perMillion` of a million keys.
  func occurs(_ perMillion: UInt64, _ domain: Domain, _ first: UInt64, _ second: UInt64) -> Bool {
    perMillion > 0 && below(1_000_000, domain, first, second) < perMillion
  }

  static func mix(_ value: UInt64) -> UInt64 { SplitMix64.mix(value) }
}
