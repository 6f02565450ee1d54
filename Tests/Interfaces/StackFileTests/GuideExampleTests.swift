import Foundation
import Repository
import StackFile
import Testing

@Suite("The guide's stack files")
struct GuideExampleTests {
  @Test("each is read without an error")
  func examples() throws {
    let guide = Repository.url("deploy/docs/guide")
    let surroundings = StackFile.Surroundings(
      variables: { $0 == "TZDIR" ? nil : "change-me" },
      readFile: {
        if $0.hasSuffix("site.vcl") { return Array("vcl 4.1;".utf8) }
        return $0.hasPrefix("/usr/share/zoneinfo/")
          ? FileManager.default.contents(atPath: $0).map { Array($0) } : nil
      }, directory: nil)
    var count = 0
    for page in try FileManager.default.contentsOfDirectory(atPath: guide.path) {
      let blocks = try String(contentsOf: guide.appending(path: page), encoding: .utf8)
        .components(separatedBy: "```").filter { $0.hasPrefix("yaml\n") }.map { $0.dropFirst("yaml\n".count) }
      // That one is a part of tercetd.yaml.
      for block in blocks where !block.hasPrefix("monitoring:") {
        let source = StackFile.Source(bytes: Array(block.utf8), fileName: page, surroundings: surroundings)
        #expect(throws: Never.self) { try StackFile.parse([source], stackName: "shop") }
        count += 1
      }
    }
    #expect(count > 10)
  }
}
