import Foundation
import Testing
import VolumeStore

@Suite("The lists of a move's changed files")
struct FileListsTests {
  @Test("names stay whole, wherever find's output is divided", arguments: [1, 2, 7, 1_000])
  func pieces(size: Int) throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    let output = Array("8 3 ./a  b\08 9999999 ./holes\00 60 ./line\nbreak\08 1 ./".utf8) + [0xff, 0]
    let lists = try FileLists(in: directory.path)
    for start in stride(from: 0, to: output.count, by: size) {
      try lists.take(Array(output.dropFirst(start).prefix(size)))
    }
    let dense = Array("./a  b\0./line\nbreak\0./".utf8) + [0xff, 0]
    #expect(FileManager.default.contents(atPath: lists.dense) == Data(dense))
    #expect(FileManager.default.contents(atPath: lists.sparse) == Data("./holes\0".utf8))
    #expect(try !lists.isEmpty(lists.dense))

    let next = try FileLists(in: directory.path)
    #expect(try next.isEmpty(next.dense) && next.isEmpty(next.sparse))
  }
}
