import Cluster
import ProgramRunner
import StackFile
import Testing

@testable import tercet

@Suite("Deploying builds")
struct StackBuildTests {
  /// Each word is a node's letter and its image's digit.
  private func ids(_ text: String) -> [Setting] {
    text.split(separator: " ").map { Setting(String($0.prefix(1)), String($0.suffix(1))) }
  }

  @Test(
    "the deployed pin stays only for the same images",
    arguments: [
      (["a1 b2"], true), (["a1"], true), (["b2 d3"], true), (["d1"], true), (["a1", "b2"], true),
      (["a3 b4"], false), (["a1 b1"], false), (["d3"], false), (["a1 b2", "d3"], false),
    ])
  func pins(variants: [String], stays: Bool) {
    let deployed = ImagePin(ids: ids("a1 b2"), isPushed: true)
    let new = ImagePin(ids: variants.flatMap(ids), isPushed: true)
    #expect(StackBuild.pin(variants.map(ids), deployed: deployed) == (stays ? deployed : new))
  }

  @Test("arguments stay out of the process list, unless they would configure Docker")
  func command() throws {
    let text =
      "services: {web: {build: {context: web, dockerfile: ../file, args: [DOCKER_HOST=x, SSH_PASSWORD=y, URL=z]}}}"
    let source = StackFile.Source(
      bytes: Array(text.utf8), fileName: "f", surroundings: .init(directory: "/site"))
    let build = try #require(
      try StackFile.parse([source], stackName: "shop", readsBuilds: true).0.builds["web"])
    let program = DockerBuild(service: ServiceName(stack: "shop", service: "web"), build: build)
      .program(for: "arm64", usesBuildx: true, secrets: [:])
    #expect(program.environment == ["BUILDX_NO_DEFAULT_ATTESTATIONS": "1", "SSH_PASSWORD": "y", "URL": "z"])
    #expect(
      program.command == [
        "docker", "buildx", "build", "--load", "--platform=linux/arm64",
        "--tag=tercet.internal/shop/web:latest",
        "--tag=tercet.internal/shop/web:arm64", "--file=/site/file", "--build-arg=DOCKER_HOST=x",
        "--build-arg=SSH_PASSWORD", "--build-arg=URL", "--", "/site/web",
      ])
  }
}
