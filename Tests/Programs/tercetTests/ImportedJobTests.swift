import APIDocuments
import Cluster
import StackFile
import Testing

@testable import tercet

@Suite("The stacks that an import leaves stopped")
struct ImportedJobTests {
  private static let job = "image: i, deploy: {mode: replicated-job}"
  private static let shared = "networks: {back: {external: true}}"

  private static let files: KeyValuePairs<String, String> = [
    "own": "services: {dump: {\(job)}}\nx-databases: {one: {zones: [a]}}",
    "store": "services: {db: {image: i, networks: [back]}}\n\(shared)\n"
      + "x-databases: {two: {zones: [a], password: p, service: db}}",
    "near": "services: {dump: {\(job), networks: [back]}}\n\(shared)",
    "far": "services: {dump: {\(job)}}",
  ]

  @Test("only a job that could use a new database stops its stack")
  func stacks() throws {
    let stacks = try Self.files.map { try StackFile.parse(text: $1, fileName: "a.yml", stackName: $0).0 }
    #expect(stacks.withJobs(onDatabasesOtherThan: []) == ["own", "near"])
    #expect(stacks.withJobs(onDatabasesOtherThan: ["two"]) == ["own"])
    #expect(stacks.withJobs(onDatabasesOtherThan: ["one", "two"]) == [])
  }
}
