import Glibc
import PostgresServer
import Testing

@Suite("Installed versions of Postgres")
struct InstallationTests {
  @Test("a program shows as a change, even if its directories were there before it")
  func newProgram() throws {
    var template = Array("/tmp/tercet-installations-XXXXXX".utf8CString)
    try #require(mkdtemp(&template) != nil)
    let root = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    defer { try? Directory.remove(root) }
    var configuration = PostgresServer.Configuration(
      binaries: root + "/default", dataDirectory: root, address: "127.0.0.1", node: "a")
    configuration.otherBinaries = [root + "/versions/*/bin"]
    let empty = configuration.installationFiles
    #expect(empty.areCurrent)
    for path in ["/versions", "/versions/17"] { try Directory.make(root + path, mode: 0o755, owner: nil) }
    #expect(!empty.areCurrent)
    let begun = configuration.installationFiles
    try Directory.make(root + "/versions/17/bin", mode: 0o755, owner: nil)
    #expect(begun.areCurrent)
    try DurableFile.write("", to: root + "/versions/17/bin/postgres")
    #expect(!begun.areCurrent)
  }
}
