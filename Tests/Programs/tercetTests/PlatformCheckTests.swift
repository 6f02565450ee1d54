import APIDocuments
import Cluster
import Testing

@testable import tercet

@Suite("The platforms of a deployment's images")
struct PlatformCheckTests {
  /// Node a is amd64, and node b is arm64.
  private func check(_ platforms: [String], fitting: String, isDeployed: Bool = false) -> PlatformCheck {
    var template = TaskTemplate(image: "web")
    template.imagePin = ImagePin(digest: "d")
    let stack = Stack(name: "shop", services: [Service(name: "web", template: template)])
    var pinning = ImagePinning(stack: stack, deployed: isDeployed ? stack : nil, resolution: .always)
    pinning.nodes = [("a", "linux/amd64"), ("b", "linux/arm64")].map { name, platform in
      var node = NodeImages(node: name)
      node.platforms = [platform]
      node.fittingServices = fitting.contains(name) ? ["web"] : []
      return node
    }
    pinning.digests["web"] = DigestReply(digest: "d", platforms: platforms)
    pinning.pin()
    return PlatformCheck(pinning)
  }

  @Test(
    "an image is refused if no fitting node can run it, and gets a warning if only some can",
    arguments: [
      (["linux/arm64"], "a", [1, 0]), (["linux/arm64"], "ab", [0, 1]), (["linux/arm64"], "b", [0, 0]),
      (["linux/arm64", "linux/amd64"], "ab", [0, 0]), (["windows/amd64"], "ab", [1, 0]), ([], "ab", [0, 0]),
    ] as [([String], String, [Int])])
  func verdict(platforms: [String], fitting: String, counts: [Int]) {
    let result = check(platforms, fitting: fitting)
    #expect([result.refusals.count, result.warnings.count] == counts)
  }

  @Test("an unchanged service does not hold up its stack")
  func unchanged() {
    #expect(check(["linux/arm64"], fitting: "a", isDeployed: true).refusals == [])
  }
}
