import Cluster
import Testing

@Suite("A map in the order of its keys")
struct SortedMapTests {
  @Test("whichever keys are removed, the others keep their order and their values")
  func removal() {
    for removed in 0..<32 {
      var map = SortedMap<Int, String>()
      for key in [3, 0, 4, 1, 2] { map[key] = "\(key)" }
      map.removeAll { key, _ in removed >> key & 1 == 1 }
      let kept = (0..<5).filter { removed >> $0 & 1 == 0 }
      #expect(map.keys == kept)
      #expect((0..<5).filter(map.has) == kept)
      #expect((0..<5).compactMap { map[$0]?.description } == kept.map(\.description))
    }
  }

  @Test("the changes since any earlier map are the new and the changed entries")
  func changes() {
    // Each of three keys is missing, or has one of two values.
    let maps = (0..<27).map { number in
      var map = SortedMap<Int, Int>()
      for (key, digit) in [number % 3, number / 3 % 3, number / 9].enumerated() where digit > 0 {
        map[key] = digit
      }
      return map
    }
    for earlier in maps {
      for later in maps {
        let changes = later.changes(since: earlier)
        #expect(changes.map(\.key) == later.keys.filter { later[$0] != earlier[$0] })
        #expect(changes.allSatisfy { $0.value == later[$0.key] && $0.former == earlier[$0.key] })
      }
    }
  }
}
