import Cluster
import Crypto
import Foundation
import Logging
import Testing

@testable import DockerEngine

@Suite("The archive of ended tasks")
final class ArchiveTests {
  private let directory = FileManager.default.temporaryDirectory.appending(path: "tasks-\(UUID())").path

  deinit { try? FileManager.default.removeItem(atPath: directory) }

  private func open(budget: Int = 1 << 30) -> TaskArchive {
    TaskArchive(directory: directory, secret: "secret", budgetBytes: budget, logger: Logger(label: "test"))
  }

  private func record(_ id: Int, _ service: String = "web") -> TaskRecord {
    let task = DesiredTask(
      id: TaskID(UInt64(id)), service: ServiceName(stack: "shop", service: service), slot: 1, node: "a",
      revision: 1,
      attempt: 0)
    var record = TaskRecord(task, image: "web")
    record.container = "c\(id)"
    record.endedMilliseconds = Int64(id)
    return record
  }

  /// Each segment and the tail have ten lines, whose times count from 0. Each file takes 4 KiB.
  private func end(_ record: TaskRecord, segments: Int, in archive: TaskArchive, finishes: Bool = true)
    async throws
  {
    func lines(_ number: Int) -> [LogLines.Line] {
      (0..<10).map { LogLines.Line(stream: .output, nanoseconds: Int64(number * 10 + $0), text: "a line") }
    }
    await archive.add(record)
    await archive.store(tail: lines(segments), of: record.task)
    #expect(await archive.enqueueCopy(of: record.task))
    for number in 0..<segments {
      let segment = LogSegment(
        task: record.task, number: number, lineCount: 10, newestNanoseconds: Int64(number * 10 + 9))
      try await archive.store(Array(lines(number).map(\.stored).joined().utf8), as: segment)
    }
    if finishes { await archive.endCopy(of: record.task, isComplete: true) }
  }

  private func times(_ id: UInt64, _ span: LogSpan = LogSpan(), in archive: TaskArchive) async throws -> [Int]
  {
    var times: [Int] = []
    try await archive.read(TaskID(id), span) { times.append(Int($0.nanoseconds)) }
    return times
  }

  @Test("any range of lines is read across segments, after a restart")
  func ranges() async throws {
    try await end(record(1), segments: 12, in: open())
    let archive = open()
    #expect(await archive.records(since: nil) == [record(1)])
    for count in [0, 1, 10, 11, 20, 25, 130, 131] {
      #expect(try await times(1, LogSpan(tail: count), in: archive) == Array((0..<130).suffix(count)))
    }
    for start in [0, 9, 10, 119, 120, 130] {
      #expect(try await times(1, LogSpan(sinceNanoseconds: Int64(start)), in: archive) == Array(start..<130))
      #expect(
        try await times(1, LogSpan(untilNanoseconds: Int64(start)), in: archive)
          == (0..<130).filter { $0 <= start })
    }
  }

  @Test("a crash loop stays within the budget, and displaces only its own service's logs")
  func crashLoop() async throws {
    let archive = open(budget: 100 << 10)
    try await end(record(1), segments: 5, in: archive)
    for id in 2...12 { try await end(record(id, "crash"), segments: 3, in: archive) }
    #expect(try await times(1, in: archive) == Array(0..<60))
    #expect(try await times(12, in: archive) == Array(0..<40))
    #expect(try await times(8, in: archive) == Array(30..<40))
    #expect(await archive.index.entries[TaskID(8)]?.record.lacksLines == true)
    await archive.removeRecords(besides: KeptLogs([ServiceName(stack: "shop", service: "renamed")]))
    #expect(archive.directory.names.count == 25)
    await archive.removeRecords(besides: KeptLogs([]))
    #expect(archive.directory.names.isEmpty)
  }

  @Test("a slot's earlier tasks are listed only since a time")
  func earlierTasks() async {
    let archive = open()
    for id in 1...8 { await archive.add(record(id)) }
    #expect(await archive.records(since: nil).map(\.task.rawValue) == [4, 5, 6, 7, 8])
    #expect(await archive.records(since: 2).count == 7)
  }

  @Test("a slot has few unfinished copies, and a restart leaves them readable and marked")
  func unfinishedCopies() async throws {
    let archive = open()
    for id in 1...3 { try await end(record(id), segments: 1, in: archive, finishes: false) }
    await archive.add(record(4))
    #expect(await !archive.enqueueCopy(of: TaskID(4)))
    #expect(try await times(1, LogSpan(tail: 2), in: archive) == [18, 19])
    #expect(try await times(1, in: open()).count == 20)
    #expect(await open().records(since: nil).map(\.lacksLines) == [true, true, true, true])
  }

  @Test("the number of tasks and the share of a filling disk are limited")
  func limits() {
    var index = ArchiveIndex()
    #expect(index.limit(budget: 1 << 30, freeBytes: 40 << 30) == 1 << 30)
    #expect(index.limit(budget: 1 << 30, freeBytes: 1 << 30) == 256 << 20)
    #expect(index.limit(budget: 1 << 30, freeBytes: 0) == 64 << 20)
    for id in 0...ArchiveIndex.maximumTasks {
      index.entries[TaskID(UInt64(id))] = .init(record: record(id, id == 0 ? "web" : "crash"))
    }
    index.entries[TaskID(1)]?.segments = [LogSegment(task: TaskID(1), number: 0)]
    #expect(index.nextEviction(limit: .max) == .task(TaskID(2)))
  }

  @Test("files in the released format open")
  func releasedFiles() async throws {
    let key = HKDF<SHA256>.deriveKey(
      inputKeyMaterial: SymmetricKey(data: Array("secret".utf8)), info: Array("tercet ended tasks".utf8),
      outputByteCount: 32)
    let json = """
      {"task":1,"stack":"shop","service":"web","slot":1,"revision":1,"image":"web","container":"c1",
      "outcome":"failed","isOutOfMemory":false,"endedMilliseconds":1}
      """
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    for (name, text) in ["1.json": json, "1.log": "7 stdout first\n8 stderr last words\n"] {
      try AES.GCM.seal(Array(text.utf8), using: key).combined?.write(
        to: URL(filePath: "\(directory)/\(name)"))
    }
    #expect(await open().records(since: nil) == [record(1)])
    #expect(try await times(1, in: open()) == [7, 8])
  }
}
