import APIDocuments
import Cluster
import StackFile
import Testing

@testable import tercet

@Suite("Backups that a deploy would end")
struct EndingBackupTests {
  private static let backup = "{repository: /backups, passphrase_secret: key}"

  /// Nil leaves the database out of the file.
  private func stack(database: String? = "backup: \(backup)", volume: String = "x-backup: \(backup)") throws
    -> Stack
  {
    let text = """
      services: {web: {image: i, volumes: ['files:/files']}}
      volumes: {files: {\(volume)}}
      secrets: {key: {external: true}}
      \(database.map { "x-databases: {db: {password: p, zones: [a, b], \($0)}}" } ?? "")
      """
    return try StackFile.parse(
      text: text, fileName: "shop.yml", stackName: "shop",
      surroundings: .init(variables: { _ in nil }, readFile: { _ in nil }, directory: "/project")
    ).0
  }

  private func names(_ desired: Stack) throws -> [String] {
    desired.endingBackups(replacing: try stack()).map(\.name)
  }

  @Test("backups end with their key, and when the key stands for another volume")
  func ending() throws {
    #expect(try names(stack(database: "")) == ["db"])
    #expect(try names(stack(volume: "")) == ["shop/files"])
    #expect(try names(stack(volume: "x-disposable: true")) == ["shop/files"])
    #expect(try names(stack(volume: "name: other, x-backup: \(Self.backup)")) == ["shop/files"])
    #expect(try names(stack(database: "", volume: "")) == ["db", "shop/files"])
    #expect(try stack().backupsEndingWithRemoval.map(\.name) == ["shop/files"])
  }

  @Test("they go on for a database that the file lacks, and in another repository")
  func continuing() throws {
    #expect(try names(stack()).isEmpty)
    #expect(try names(stack(database: nil)).isEmpty)
    #expect(try names(stack(database: "backup: {repository: /other}")).isEmpty)
    #expect(try stack(database: "").endingBackups(replacing: nil).isEmpty)
  }

  @Test("the plan names them")
  func plan() throws {
    let plan = Plan(from: try stack(), to: try stack(database: "", volume: ""))
    #expect(plan.endingBackups == ["db", "shop/files"])
    #expect(plan.changes.map { $0.effect?.hasPrefix("it is no longer backed up") } == [true, true])
    #expect(Plan(from: try stack(), to: try stack(database: nil)).endingBackups == nil)
  }
}
