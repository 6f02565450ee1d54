import Cluster
import Foundation
import Testing
import VarnishCache

@Suite("Which pages were asked for after a ban")
struct FetchClockTests {
  private let start = ContinuousClock.now

  private func clock() -> FetchClock { FetchClock(patience: .seconds(60), startingAt: start) }

  @Test("nothing is told before the clock is known for as long as a fetch can take")
  func unknown() {
    var clock = clock()
    #expect(clock.markOfNext(at: start + .seconds(59), .seconds(1_059)) == nil)
    #expect(clock.markOfNext(at: start + .seconds(60), .seconds(1_060)) == 1_061)
  }

  @Test("a page of the same second is taken for older")
  func wholeSeconds() {
    var clock = clock()
    #expect(clock.markOfNext(at: start + .seconds(60), .milliseconds(1_060_999)) == 1_061)
  }

  @Test(
    "when the clock is set back, what was stamped before is older still, for as long as it can be on its way")
  func setBack() {
    var clock = clock()
    clock.sample(at: start + .seconds(100), .seconds(2_100))
    clock.sample(at: start + .seconds(101), .seconds(1_101))
    clock.sample(at: start + .seconds(102), .seconds(1_502))
    #expect(clock.markOfNext(at: start + .seconds(110), .seconds(1_110)) == 2_111)
    #expect(clock.markOfNext(at: start + .seconds(160), .seconds(1_160)) == 2_161)
    // The first is no longer on its way; the greatest of the others counts.
    #expect(clock.markOfNext(at: start + .seconds(161), .seconds(1_161)) == 1_562)
    #expect(clock.markOfNext(at: start + .seconds(163), .seconds(1_163)) == 1_164)
  }

  @Test("when the clock is set forth, that counts at once")
  func setForth() {
    var clock = clock()
    clock.sample(at: start + .seconds(100), .seconds(1_100))
    #expect(clock.markOfNext(at: start + .seconds(110), .seconds(5_110)) == 5_111)
  }

  @Test(
    "the condition spares this number and all greater ones, and nothing else",
    arguments: [
      1, 9, 10, 99, 100, 1_099, 1_764_599_999, 1_999_999_999, 9_999_999_999,
    ])
  func numbers(mark: Int) throws {
    let expressions = try BanExpression(parsing: "req.url ~ ^/a").sparing(from: mark)
    #expect(expressions.map(\.conditions.count) == [2, 2])
    let condition = try #require(expressions[0].conditions.last)
    #expect((condition.field, condition.comparison) == ("obj.http.x-tercet-began", "!~"))
    let pattern = try NSRegularExpression(pattern: condition.argument)
    func isSpared(_ text: String) -> Bool {
      pattern.firstMatch(in: text, range: NSRange(location: 0, length: text.utf16.count)) != nil
    }
    var numbers = (-120...1_200).map { mark + $0 }
    for power in [10, 1_000, 1_000_000, 1_000_000_000, 100_000_000_000] {
      numbers += [power - 1, power, power + 1, mark - power, mark + power]
    }
    for number in numbers where number > 0 {
      #expect(isSpared("\(number)") == (number >= mark), "\(number)")
    }
    for text in ["", "-\(mark + 1)", "\(mark + 1).5", "\(mark) ", "x"] { #expect(!isSpared(text)) }
  }
}
