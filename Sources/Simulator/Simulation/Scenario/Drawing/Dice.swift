import Cluster
import Timing

/// Keyed randomness with a name as the key.
struct Dice: Sendable {
  let chance: Chance
  let domain: Chance.Domain
  /// Distinguishes dice that use the same names.
  var salt: UInt64 = 0

  func below(_ bound: Int, _ name: String, _ number: UInt64 = 0) -> Int {
    Int(chance.below(UInt64(bound), domain, fnv1a(name.utf8), salt &* 1_000 &+ number))
  }

  func isOne(in count: Int, _ name: String, _ number: UInt64 = 0) -> Bool { below(count, name, number) == 0 }

  func pick<Element>(_ elements: [Element], _ name: String, _ number: UInt64 = 0) -> Element {
    elements[below(elements.count, name, number)]
  }

  /// An index into the weights, with a probability proportional to its weight.
  func weighted(_ weights: [UInt64], _ name: String, _ number: UInt64 = 0) -> Int {
    var ticket = UInt64(below(Int(weights.reduce(0, +)), name, number))
    for (place, weight) in weights.enumerated() {
      if ticket < weight { return place }
      ticket -= weight
    }
    return 0
  }

  /// Independent dice for a part of the drawing.
  func own(_ name: String, _ number: Int = 0) -> Dice {
    Dice(chance: chance, domain: domain, salt: Chance.mix(salt &+ fnv1a(name.utf8) &+ UInt64(number)))
  }

  /// A number below one of the scales, so that small ones are as likely as large ones.
  func below(anyOf scales: [Int], _ name: String) -> Int { below(pick(scales, name, 1), name) }
}
