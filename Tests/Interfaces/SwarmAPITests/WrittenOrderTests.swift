import Cluster
import Testing

@testable import SwarmAPI

@Suite("A written `order: stop-first`")
struct WrittenOrderTests {
  private static let defaults = #"{"Parallelism":1,"FailureAction":"pause","Order":"stop-first"}"#

  private static func body(_ policy: String) -> String {
    """
    {"Name":"t_web","Labels":{"com.docker.stack.namespace":"t"},"TaskTemplate":{"ContainerSpec":{"Image":"web:1"}},
    "UpdateConfig":\(policy)}
    """
  }

  private static func isWritten(_ scene: Scene) throws -> Bool {
    try scene.service("t/web").update.isStopFirstWritten
  }

  @Test("`docker stack deploy` records it as the file has it")
  func stackDeploy() throws {
    var scene = Scene()
    scene.deployment = StackDeployment(stack: "t", start: 1)
    try scene.send("POST", "/services/create", Self.body(#"{"Order":"stop-first"}"#))
    #expect(try Self.isWritten(scene))
    for (order, expected) in [("", false), ("stop-first", true), ("start-first", false)] {
      try scene.update("/services/t_web") { _ in Self.body(#"{"Order":"\#(order)"}"#) }
      #expect(try Self.isWritten(scene) == expected)
    }
  }

  @Test("an echo neither sets nor clears it", arguments: [false, true], [nil, "null", defaults])
  func echo(isWritten: Bool, created policy: String?) throws {
    var scene = Scene()
    if let policy { try scene.send("POST", "/services/create", Self.body(policy)) }
    let keys = isWritten ? "order: stop-first" : "parallelism: 1"
    try scene.deploy(file: "services: {web: {image: 'web:2', deploy: {update_config: {\(keys)}}}}", as: "t")
    try scene.update("/services/t_web")
    #expect(try Self.isWritten(scene) == isWritten)
    try scene.update("/services/t_web") { _ in Self.body(Self.defaults) }
    #expect(try Self.isWritten(scene) == isWritten)
  }

  @Test(
    "`docker service update --update-order stop-first` sets it, unless the order was shown already",
    arguments: [("null", true), (#"{"Order":"start-first"}"#, true), (defaults, false)])
  func serviceUpdate(created policy: String, expected: Bool) throws {
    var scene = Scene()
    try scene.send("POST", "/services/create", Self.body(policy))
    #expect(try !Self.isWritten(scene))
    try scene.update("/services/t_web") { _ in Self.body(#"{"Order":"stop-first"}"#) }
    #expect(try Self.isWritten(scene) == expected)
  }
}
