import APIDocuments
import ArgumentParser
import Cluster
import Foundation
import TestTraits
import Testing

@testable import tercet

@Suite("Resolving images", .timed(.clients))
struct ImagePinningTests {
  private static func stack(_ pin: ImagePin? = nil, image: String = "web") -> Stack {
    var template = TaskTemplate(image: image)
    template.imagePin = pin
    return Stack(name: "shop", services: [Service(name: "web", template: template)])
  }

  private static func node(_ name: String, has: NodeImage?, runs: NodeImage? = nil) -> NodeImages {
    NodeImages(node: name, named: has.map { ["web": $0] } ?? [:], running: runs.map { ["web": [$0]] } ?? [:])
  }

  private static func ids(a: String? = nil, b: String? = nil) -> ImagePin {
    ImagePin(ids: [("a", a), ("b", b)].compactMap { node, id in id.map { Setting(node, $0) } })
  }

  private static let one = NodeImage(id: "1")
  private static let two = NodeImage(id: "2")
  private static let three = NodeImage(id: "3")
  private static let pulled = NodeImage(id: "4", digests: ["web@d4"])
  private static let down = DigestReply(failure: "no route")

  /// A tag in the containerd store, which may be a build or a pull.
  private static let unverified = NodeImage(id: "d1", unverifiedDigest: "d1", fingerprint: "f")
  private static let missing = DigestReply(failure: "manifest unknown", isMissing: true)

  struct Case: CustomTestStringConvertible, Sendable {
    let testDescription: String
    var deployed: ImagePin?
    var nodes: [NodeImages]
    var silent: [String] = []
    /// Nil if the registry must not be asked.
    var registry: DigestReply?
    /// Its answer for `web@d1`; nil if it must not be asked.
    var verification: DigestReply?
    var resolution = ImageOptions.Resolution.always
    var pin: ImagePin?
    var rollsOut = false
    var warning: String?
    var refusal: String?
  }

  private static func copy(_ image: NodeImage) -> NodeImage {
    var image = image
    image.isCopy = true
    return image
  }

  static let cases = [
    Case(
      testDescription: "a rebuild on one node replaces the other nodes' copies", deployed: ids(a: "1"),
      nodes: [node("a", has: two, runs: one), node("b", has: copy(one), runs: one)], pin: ids(a: "2"),
      rollsOut: true),
    Case(
      testDescription: "a copy outlives its original's node", deployed: ids(a: "1"),
      nodes: [node("b", has: copy(two), runs: two)], pin: ids(a: "1", b: "2")),
    Case(
      testDescription: "a rebuild rolls out although only a copy of the former build runs",
      deployed: ids(a: "1"),
      nodes: [node("a", has: two), node("b", has: copy(one), runs: copy(one))], pin: ids(a: "2"),
      rollsOut: true),
    Case(
      testDescription: "imports from before pinning are adopted",
      nodes: [node("a", has: one, runs: one), node("b", has: two, runs: two)], pin: ids(a: "1", b: "2"),
      warning: "different builds"),
    Case(
      testDescription: "a rebuild since before pinning rolls out", nodes: [node("a", has: two, runs: one)],
      pin: ids(a: "2"), rollsOut: true),
    Case(
      testDescription: "nothing is adopted while a node is silent", nodes: [node("a", has: one, runs: one)],
      silent: ["b"], warning: "no answer"),
    Case(
      testDescription: "a silent node keeps its build", deployed: ids(a: "1", b: "2"),
      nodes: [node("a", has: one, runs: one)], silent: ["b"], pin: ids(a: "1", b: "2"), warning: "no answer"),
    Case(
      testDescription: "a push to a node without tasks restarts nothing", deployed: ids(a: "1", b: "2"),
      nodes: [node("a", has: one, runs: one), node("b", has: one)], pin: ids(a: "1", b: "1")),
    Case(
      testDescription: "a rebuild of a service without tasks is a new revision", deployed: ids(a: "1"),
      nodes: [node("a", has: three), node("b", has: nil)], pin: ids(a: "3"), rollsOut: true),
    Case(
      testDescription: "a pulled image from before pinning is adopted",
      nodes: [node("a", has: pulled, runs: pulled)], registry: DigestReply(digest: "d4"),
      pin: ImagePin(digest: "d4")),
    Case(
      testDescription: "a new digest rolls out", deployed: ImagePin(digest: "d4"),
      nodes: [node("a", has: nil, runs: pulled)], registry: DigestReply(digest: "d5"),
      pin: ImagePin(digest: "d5"),
      rollsOut: true),
    Case(
      testDescription: "without the registry a deployed digest may be outdated",
      deployed: ImagePin(digest: "d5"), nodes: [node("a", has: pulled)], registry: down,
      pin: ImagePin(digest: "d5"), refusal: "--resolve-image changed"),
    Case(
      testDescription: "without the registry a pulled copy may be outdated", nodes: [node("a", has: pulled)],
      registry: down, pin: ids(a: "4"), refusal: "--resolve-image never"),
    Case(
      testDescription: "without any node's answer the deployed build may be outdated",
      deployed: ImagePin(digest: "d5"), nodes: [], silent: ["a"], pin: ImagePin(digest: "d5"),
      warning: "no answer", refusal: "--resolve-image changed"),
    Case(
      testDescription: "changed keeps a deployed digest without the registry",
      deployed: ImagePin(digest: "d5"),
      nodes: [node("a", has: pulled)], resolution: .changed, pin: ImagePin(digest: "d5")),
    Case(
      testDescription: "one node's build does not displace a registry's", deployed: ImagePin(digest: "d4"),
      nodes: [node("a", has: one), node("b", has: nil)], registry: DigestReply(digest: "d4"),
      pin: ImagePin(digest: "d4"), warning: "node a has a build of web that is not the registry's"),
    Case(
      testDescription: "a build in the containerd store is not replaced by the registry's image",
      nodes: [node("a", has: unverified)], registry: DigestReply(digest: "d5"), verification: missing,
      pin: ids(a: "d1"), warning: "that build is used"),
    Case(
      testDescription: "a build in the containerd store needs no registry",
      nodes: [node("a", has: unverified)],
      registry: missing, pin: ids(a: "d1")),
    Case(
      testDescription: "a copy in the containerd store may be stale while its registry fails",
      nodes: [node("a", has: unverified)], registry: down, pin: ids(a: "d1"), warning: "own copies are used"),
    Case(
      testDescription: "a current pull in the containerd store is pinned to its digest",
      nodes: [node("a", has: unverified, runs: unverified)], registry: DigestReply(digest: "d1"),
      pin: ImagePin(digest: "d1")),
    Case(
      testDescription: "an outdated pull in the containerd store follows the registry",
      deployed: ImagePin(digest: "d1"), nodes: [node("a", has: unverified)],
      registry: DigestReply(digest: "d5"),
      verification: DigestReply(digest: "d1"), pin: ImagePin(digest: "d5"), rollsOut: true),
    Case(
      testDescription: "a copy that cannot be verified is refused", deployed: ImagePin(digest: "d4"),
      nodes: [node("a", has: unverified)], registry: DigestReply(digest: "d5"), verification: down,
      pin: ImagePin(digest: "d4"), refusal: "--resolve-image changed"),
    Case(
      testDescription: "a pushed image is one build in both stores",
      nodes: [
        node("a", has: unverified), node("b", has: NodeImage(id: "2", isPushed: true, fingerprint: "f")),
      ],
      pin: ImagePin(ids: [Setting("a", "d1"), Setting("b", "2")], isPushed: true)),
    Case(
      testDescription: "an unknown image stays a name", nodes: [node("a", has: nil)], registry: down,
      warning: "each node pulls"),
    Case(
      testDescription: "changed leaves a deployed name alone", deployed: ids(a: "1"),
      nodes: [node("a", has: two)],
      resolution: .changed, pin: ids(a: "1")),
    Case(
      testDescription: "never restarts nothing", deployed: ids(a: "1"), nodes: [], resolution: .never,
      pin: ids(a: "1")),
  ]

  @Test("a service rolls out only if its tasks would run another build", arguments: cases)
  func pins(_ test: Case) {
    var pinning = ImagePinning(
      stack: Self.stack(), deployed: Self.stack(test.deployed), resolution: test.resolution)
    pinning.nodes = test.nodes
    pinning.silentNodes = test.silent
    #expect(pinning.registryImages == (test.registry == nil ? [] : ["web"]))
    pinning.digests["web"] = test.registry
    #expect(pinning.unverifiedReferences == (test.verification == nil ? [] : ["web@d1"]))
    pinning.digests["web@d1"] = test.verification
    pinning.pin()
    #expect(pinning.stack.services[0].template.imagePin == test.pin)
    #expect(Plan(from: pinning.deployed, to: pinning.stack).isEmpty == !test.rollsOut)
    #expect(
      pinning.warnings.map { $0.text.contains(test.warning ?? "") } == (test.warning == nil ? [] : [true]))
    #expect(pinning.refusals.map { $0.contains(test.refusal ?? "") } == (test.refusal == nil ? [] : [true]))
  }

  /// Node a has the image `two` from another stack's build, and node b a copy of it. Both run `one`.
  private func besideForeignBuild(deployed: Stack?, isBuildable: Bool, registry: DigestReply) -> ImagePinning
  {
    var foreign = Self.two
    foreign.isPushed = true
    foreign.isForeignBuild = true
    var pinning = ImagePinning(
      stack: Self.stack(), deployed: deployed, resolution: .always, buildable: isBuildable ? ["web"] : [])
    pinning.nodes = [
      Self.node("a", has: foreign, runs: Self.one), Self.node("b", has: Self.copy(Self.two), runs: Self.one),
    ]
    for image in pinning.registryImages { pinning.digests[image] = registry }
    pinning.pin()
    return pinning
  }

  @Test("a stack keeps its own build when another stack's build has taken the name")
  func keepsOwnBuild() {
    let deployed = Self.stack(Self.ids(a: "1", b: "1"))
    let pinning = besideForeignBuild(
      deployed: deployed, isBuildable: true, registry: DigestReply(digest: "d5"))
    #expect(pinning.stack == deployed && pinning.refusals.isEmpty)
    #expect(pinning.warnings.count == 1 && pinning.warnings[0].text.contains("another stack's build"))
  }

  @Test("another stack's build does not displace a registry's image", arguments: [true, false])
  func followsRegistry(isBuildable: Bool) {
    let deployed = Self.stack(ImagePin(digest: "d4"))
    for (registry, digest) in [(DigestReply(digest: "d5"), "d5"), (Self.down, "d4")] {
      let pinning = besideForeignBuild(deployed: deployed, isBuildable: isBuildable, registry: registry)
      #expect(pinning.stack == Self.stack(ImagePin(digest: digest)))
      #expect(pinning.refusals.count == (registry.digest == nil ? 1 : 0))
    }
  }

  @Test("a new stack takes another stack's build only if it cannot build the image")
  func withoutOwnBuild() {
    #expect(besideForeignBuild(deployed: nil, isBuildable: true, registry: Self.missing).refusals.count == 1)
    let consumer = besideForeignBuild(deployed: nil, isBuildable: false, registry: Self.missing)
    #expect(consumer.stack.services[0].template.imagePin?.distinctIDs == ["2"] && consumer.refusals.isEmpty)
  }

  @Test("a name with a digest is not resolved")
  func immutable() {
    #expect(
      ImagePinning(stack: Self.stack(image: "web@sha256:1"), deployed: nil, resolution: .always).images == [])
  }

  @Test("logins come from a registry's helper, the store or the file; no error quotes a secret")
  func logins() async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString).path
    try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    let helper = """
      #!/bin/sh
      case $(cat) in
        token.test) echo '{"Username":"<token>","Secret":"hunter22"}' ;;
        broken.test) echo 'hunter22' ;;
        *) echo 'credentials not found in native keychain'; exit 1 ;;
      esac
      """
    try helper.write(toFile: "\(directory)/docker-credential-test", atomically: true, encoding: .utf8)
    chmod("\(directory)/docker-credential-test", 0o700)
    func login(_ registry: String, _ configuration: String) async throws -> RegistryLogin? {
      try configuration.write(toFile: "\(directory)/config.json", atomically: true, encoding: .utf8)
      return try await DockerLogins(environment: ["DOCKER_CONFIG": directory, "PATH": directory]).login(
        for: registry)
    }
    let file =
      #""auths": {"https://file.test/v1/": {"auth": "\#(Data("ana:a:b".utf8).base64EncodedString())"}}"#
    #expect(
      try await login("file.test", "{\(file)}")
        == RegistryLogin(registry: "file.test", username: "ana", secret: "a:b"))
    #expect(try await login("other.test", "{\(file)}") == nil)
    #expect(try await login("file.test", #"{"credsStore": "test", \#(file)}"#) == nil)
    #expect(
      try await login("token.test", #"{"credsStore": "missing", "credHelpers": {"token.test": "test"}}"#)
        == RegistryLogin(registry: "token.test", username: "", secret: "hunter22"))
    for bad in [#"{"credsStore": "test"}"#, #"{"credsStore": "missing"}"#, #"{"auths": "hunter22"}"#] {
      let failure = await #expect(throws: CommandFailure.self) { try await login("broken.test", bad) }
      #expect(failure?.message?.contains("hunter22") == false)
    }
  }

  @Test("exec takes its own options before the service, and passes the rest on")
  func execArguments() throws {
    let exec = try Exec.parse(["-it", "-e", "A=1", "shop/web.2", "--", "ls", "-t", "--help"])
    #expect(exec.interactive && exec.tty && exec.process.env == ["A=1"])
    #expect(exec.command == ["ls", "-t", "--help"])
    for bad in [["shop/web"], ["web", "ls"], ["shop/web", "-it", "sh"]] {
      #expect(throws: (any Error).self) { try Exec.parse(bad) }
    }
  }
}
