import ClusterAuthority
import Foundation
import Testing

@Suite("files of secrets")
struct SecretFileTests {
  @Test("a secret file has mode 0600, its whole text, and leaves nothing beside it")
  func written() async {
    // The mask holds for a whole process.
    await #expect(processExitsWith: .success) { try SecretFileTests().writeWithoutMask() }
  }

  private func writeWithoutMask() throws {
    let directory = try TemporaryDirectory()
    let text = String(repeating: "secret\n", count: 100_000)
    umask(0)
    try SecretFile.write(text, to: directory.file("key.pem"))
    #expect(try String(contentsOfFile: directory.file("key.pem"), encoding: .utf8) == text)
    #expect(try mode(directory.file("key.pem")) == 0o600)
    #expect(try directory.files == ["key.pem"])
  }

  @Test("a file that is there is replaced only when told so")
  func overwriting() throws {
    let directory = try TemporaryDirectory()
    let path = directory.file("key.pem")
    try SecretFile.write("one", to: path)
    #expect(throws: AuthorityError.exists(path: path)) { try SecretFile.write("two", to: path) }
    #expect(try String(contentsOfFile: path, encoding: .utf8) == "one")
    try SecretFile.write("two", to: path, overwriting: true)
    #expect(try String(contentsOfFile: path, encoding: .utf8) == "two")
    #expect(try directory.files == ["key.pem"])
  }

  @Test("a missing directory is an error that names the path and the reason")
  func missingDirectory() throws {
    let directory = try TemporaryDirectory()
    let path = directory.file("missing/key.pem")
    let error = #expect(throws: AuthorityError.self) { try SecretFile.write("one", to: path) }
    #expect("\(try #require(error))".contains("\(path) cannot be written: No such file or directory"))
  }

  private func mode(_ path: String) throws -> Int? {
    let attributes = try FileManager.default.attributesOfItem(atPath: path)
    return (attributes[.posixPermissions] as? NSNumber)?.intValue
  }
}
