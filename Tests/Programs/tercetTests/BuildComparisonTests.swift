import Cluster
import ClusterAuthority
import StackFile
import Testing

@testable import tercet

@Suite("A recovery's builds against the deployed ones")
struct BuildComparisonTests {
  private static let web = ServiceName(stack: "shop", service: "web")
  private static let deployed = "{context: web, target: production, args: [API=live]}"

  private func record(_ build: String) async throws -> BuildRecord {
    let source = StackFile.Source(
      bytes: Array("services: {web: {build: \(build)}}".utf8), fileName: "f",
      surroundings: .init(directory: "/nonexistent"))
    let builds = try StackFile.parse([source], stackName: "shop", readsBuilds: true).0.builds
    return await DockerBuild(service: Self.web, build: try #require(builds["web"])).record()
  }

  private func compare(_ new: BuildRecord, with deployed: BuildRecord) -> BuildComparison {
    var comparison = BuildComparison()
    comparison.add(new, deployed: deployed.keyed(with: "key", by: fingerprint(of:key:)), of: Self.web)
    return comparison
  }

  @Test(
    "each difference is named, and stops the recovery unless it is accepted",
    arguments: [
      ("web", ["the target was production, and is now the default", "the argument API is missing"]),
      ("{context: web, target: production, args: [API=test]}", ["the argument API has another value"]),
      ("{context: web, target: production, args: [API=live, B=1]}", ["the argument B is new"]),
      ("{target: production, args: [API=live]}", ["the context was web, and is now ."]),
      (
        "{context: web, dockerfile: dev, target: production, args: [API=live]}",
        ["the dockerfile was the default, and is now dev"]
      ),
      (
        "{context: web, dockerfile_inline: FROM x, target: production, args: [API=live]}",
        ["dockerfile_inline has changed"]
      ),
    ])
  func differences(build: String, expected: [String]) async throws {
    let comparison = compare(try await record(build), with: try await record(Self.deployed))
    #expect(try comparison.warnings(acceptingChanges: true) == expected.map { "shop/web: \($0)" })
    #expect(throws: CommandFailure.self) { try comparison.warnings(acceptingChanges: false) }
  }

  @Test(
    "another spelling of the paths, or another machine's path, is no difference",
    arguments: ["./web/", "/srv/web"])
  func sameBuild(context: String) async throws {
    let new = try await record(
      "{context: \(context), dockerfile: ./Dockerfile, target: production, args: {API: live}}")
    #expect(try compare(new, with: try await record(Self.deployed)).warnings(acceptingChanges: false) == [])
  }

  @Test("another commit stops the recovery; uncommitted changes and a missing commit are warnings")
  func commits() throws {
    func build(_ commit: String?, isClean: Bool = true) -> BuildRecord {
      var record = BuildRecord(image: "web:latest")
      record.source = commit.map { BuildRecord.Source(commit: $0, isClean: isClean) }
      return record
    }
    #expect(throws: CommandFailure.self) {
      try compare(build("b"), with: build("a")).warnings(acceptingChanges: false)
    }
    let dirty = build("a", isClean: false)
    for (new, deployed) in [(build(nil), build("a")), (dirty, build("a")), (build("a"), dirty)] {
      #expect(try compare(new, with: deployed).warnings(acceptingChanges: false).count == 1)
    }
  }

  @Test("a record has no argument's value and no login, and its hashes depend on the key")
  func secrets() async throws {
    let commit = String(repeating: "a", count: 40)
    let plain = try await record(
      "{context: 'https://ana:hunter2@git.example.org/site.git#\(commit)', args: [PIN=hunter2]}")
    #expect(!"\(plain)".contains("hunter2") && plain.source?.commit == commit)
    let keyed = ["one", "two"].map { plain.keyed(with: $0, by: fingerprint(of:key:)) }
    #expect(Set((keyed + [plain]).map(\.arguments)).count == 3)
  }
}
