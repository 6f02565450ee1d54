import LogStore
import Raft
import StoreSimulation
import TestTraits
import Testing

/// Frames of the write-ahead log that are hit where it is hard to tell what happened.
@Suite("A frame of the write-ahead log", .timeLimit(.minutes(3)), .timed(.blocking))
struct FrameTests {
  private static func start(_ frame: Int) -> Int { 32 + frame * 4120 }

  @Test("that tells this round's salts and an older round's end of a transaction is torn, not damaged")
  func dividedHeader() throws {
    let directory = SimulatedDirectory()
    let (before, after) = try directory.process(checkpointFrames: 60) { log in
      // A transaction a frame, until the log begins anew.
      var write = Write(id: 1, hardState: HardState(term: 1))
      repeat {
        _ = try log.store([write])
        write.id += 1
      } while try !log.checkpointIfDue()
      let before = directory.disk.image
      _ = try log.store([Write(id: write.id, entries: entries(1...200, size: 3000))])
      return (before, directory.disk.image)
    }

    // Frame 42: a sector ends between its commit field and its salts.
    let place = Self.start(41)
    #expect((place + 8) % 512 == 0)
    var torn = try #require(after[SimulatedDisk.writeAheadLog])
    let old = try #require(before[SimulatedDisk.writeAheadLog])
    #expect(
      old[place + 4..<place + 8] != torn[place + 4..<place + 8], "it ended a transaction and now does not")
    torn.replaceSubrange(place..<place + 8, with: old[place..<place + 8])
    directory.disk.image = before
    directory.disk.image[SimulatedDisk.writeAheadLog] = torn
    #expect(try directory.restored().entries.isEmpty)
  }

  @Test("whose header is lost does not hide the end of its transaction in the next one")
  func lostHeader() throws {
    let directory = SimulatedDirectory()
    let old = try directory.process { _ in directory.disk.image }
    try directory.write(Write(id: 1, hardState: HardState(term: 1)))
    var ends: [Int] = []
    var image = try directory.process { log in
      for write in [
        Write(id: 1, hardState: HardState(term: 1)), Write(id: 2, entries: entries(1...1)),
        Write(id: 3, hardState: HardState(term: 2)),
      ] {
        _ = try log.store([write])
        ends.append(try #require(directory.disk.image[SimulatedDisk.writeAheadLog]).count)
      }
      return directory.disk.image
    }
    let first = ends[0]
    #expect(ends[1] - first == 2 * 4120 && ends[2] - ends[1] == 4120, "two frames, and one")
    for place in first..<first + 24 { image[SimulatedDisk.writeAheadLog]?[place] = 0 }
    image[SimulatedDisk.acknowledged] = old[SimulatedDisk.acknowledged]

    let damaged = SimulatedDirectory()
    damaged.disk.image = image
    #expect(
      damaged.refusal() == .damaged(file: SimulatedDisk.writeAheadLog, .writeAheadLog(frame: 2)))
  }
}
