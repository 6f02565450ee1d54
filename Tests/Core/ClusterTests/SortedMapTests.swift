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
}
