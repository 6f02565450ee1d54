import Cluster
import Manager
import NIOCore
import Testing

@testable import SwarmAPI

extension Scene {
  /// `ci` is a plain deployer of `shop`, `root-ci` a privileged one, and `ops-ci` a deployer of `ops`.
  fileprivate static var withUsers: Scene {
    var scene = Scene()
    let grants = [
      "ci": Grant(.deployer, stacks: ["shop"]), "ops-ci": Grant(.deployer, stacks: ["ops"]),
      "root-ci": Grant(.deployer, stacks: ["shop"], isPrivileged: true), "eye": Grant(.viewer),
      "gone": .admin,
    ]
    for (name, grant) in grants { scene.apply(.access(.grant(operator: name, grant, key: nil))) }
    scene.apply(.access(.revoke(operator: "gone")))
    return scene
  }

  /// The response's text, or that of the error.
  fileprivate func reply(to user: String, _ line: String, _ body: String = "") throws -> String {
    var swarm = SwarmView(view)
    swarm.user = user
    swarm.author = swarm.author(forUser: user)
    let words = line.split(separator: " ").map { String($0) }
    let request = APIRequest(method: words[0], target: words[1], userAgent: nil)
    let route = try #require(Route(request))
    do {
      let answer = try swarm.answer(route, request, body: JSON(parsing: ByteBuffer(string: body)))
      if case .document(let document) = answer { return document.source }
      return "allowed"
    } catch {
      return error.message
    }
  }
}

private func object(_ name: String, of stack: String = "shop", _ rest: String) -> String {
  #"{"Name":"\#(name)","Labels":{"com.docker.stack.namespace":"\#(stack)"},\#(rest)}"#
}

private func container(_ fields: String = "") -> String {
  #""TaskTemplate":{"ContainerSpec":{\#(fields)"Image":"web:1"}}"#
}

private let content = #""Data":"eA==""#
private let bind = container(#""Mounts":[{"Type":"bind","Source":"/srv","Target":"/srv"}],"#)
private let othersSecret = container(#""Secrets":[{"SecretName":"ops_key","File":{"Name":"key"}}],"#)

/// The user, the request, its body, and a part of the refusal.
private let writes: [(String, String, String, String?)] = [
  ("ci", "POST /services/create", object("shop_new", container()), nil),
  ("ci", "POST /services/create", object("ops_new", of: "ops", container()), "stack ops"),
  ("ci", "POST /services/create", "{\(container())}", "stack docker-services"),
  ("ci", "POST /services/create", object("shop_new", bind), "needs a privileged deployer"),
  ("root-ci", "POST /services/create", object("shop_new", bind), nil),
  ("root-ci", "POST /services/create", object("shop_new", othersSecret), "not the stack's own"),
  ("ci", "DELETE /services/shop_web", "", nil),
  ("ci", "DELETE /services/ops_agent", "", "stack ops"),
  ("ci", "POST /secrets/create", object("shop_key", content), nil),
  ("ci", "POST /secrets/create", object("ops_new", content), "not the stack's own"),
  ("ci", "POST /secrets/create", #"{"Name":"shop_key",\#(content)}"#, "needs an admin"),
  ("ci", "DELETE /secrets/ops_key", "", "stack ops"),
  ("ops-ci", "DELETE /secrets/ops_key", "", nil),
  ("ci", "POST /networks/create", object("shop_new", #""Driver":"overlay""#), nil),
  ("ci", "POST /networks/create", object("ops_new", #""Driver":"overlay""#), "none of its stacks"),
  ("ci", "DELETE /networks/public", "", "none of its stacks"),
  ("eye", "DELETE /services/shop_web", "", "needs a deployer"),
  ("gone", "DELETE /services/shop_web", "", "revoked"),
]

struct UserRoleTests {
  @Test("the socket and the log both hold a user's write to the operator's role", arguments: writes)
  func write(user: String, line: String, body: String, refusal: String?) throws {
    var scene = Scene.withUsers
    // Its logging driver would close the whole stack to a plain deployer.
    try scene.send("DELETE", "/services/shop_web")
    try scene.send("POST", "/services/create", object("shop_web", container()))
    try scene.send("POST", "/secrets/create", object("ops_key", of: "ops", content))
    let reply = try scene.reply(to: user, line, body)
    #expect(reply.contains(refusal ?? "allowed"))
    let words = line.split(separator: " ").map { String($0) }
    let edit = try #require(try scene.write(words[0], words[1], body).edit)
    let proposal = Proposal(
      request: nil, origin: "operator/\(user)", wallClockMilliseconds: 0, intent: .edit(edit))
    let outcome = scene.view.state.apply(proposal, at: scene.view.state.appliedIndex + 1).outcome
    #expect((outcome == .accepted) == (refusal == nil))
  }

  @Test("a role ends at the socket with the operator's last key", arguments: [false, true])
  func lastKey(isRevoked: Bool) throws {
    var scene = Scene.withUsers
    func addKey(_ fingerprint: String, until end: Int64) {
      let grant = Grant(.deployer, stacks: ["shop"], isPrivileged: true)
      let key = OperatorKey(
        name: "eva", fingerprint: fingerprint, expiresMilliseconds: end, lastsUntilRevoked: false,
        needsRecord: true)
      scene.apply(.access(.grant(operator: "eva", grant, key: fingerprint)))
      scene.apply(.access(.listKey(key)))
    }
    let lines = ["DELETE /services/shop_web", "GET /containers/x/json"]
    addKey("first", until: isRevoked ? .max : 1)
    if isRevoked { scene.apply(.access(.revokeKey(operator: "eva", fingerprint: "first"))) }
    for line in lines {
      #expect(try scene.reply(to: "eva", line).contains(isRevoked ? "revoked" : "expired"))
    }
    addKey("second", until: .max)
    for line in lines { #expect(try scene.reply(to: "eva", line) == "allowed") }
  }

  @Test("no deployer changes a node")
  func node() throws {
    let scene = Scene.withUsers
    let line = "POST /nodes/a/update?version=\(try scene.get("/nodes/a").values("Version/Index")[0])"
    #expect(try scene.reply(to: "root-ci", line, #"{"Availability":"drain"}"#).contains("needs an admin"))
  }

  @Test("a user only reads without a role")
  func readers() throws {
    let line = "DELETE /services/shop_web"
    #expect(try Scene.withUsers.reply(to: "ben", line).contains("tercet operator role"))
  }

  @Test(
    "only a stack's deployer reads its values and logs", arguments: ["ci", "ops-ci", "eye", "gone", "ben"])
  func reads(user: String) throws {
    var scene = Scene.withUsers
    try scene.send("POST", "/configs/create", object("shop_page", content))
    let parts = [
      "/services": "hunter2", "/tasks": "hunter2", "/configs": "eA==",
      "/services/shop_web/logs?stdout=1": "allowed",
    ]
    for (path, part) in parts {
      #expect(try scene.reply(to: user, "GET \(path)").contains(part) == (user == "ci"), "\(path)")
    }
  }

  @Test(
    "a role without host privileges closes the engine",
    arguments: [("ci", false), ("eye", false), ("gone", false), ("root-ci", true), ("ben", true)])
  func engine(user: String, isOpen: Bool) throws {
    var scene = Scene.withUsers
    for line in ["GET /containers/x/json", "POST /networks/prune", "DELETE /networks/bridge"] {
      #expect(try (scene.reply(to: user, line) == "allowed") == isOpen, "\(line)")
    }
    #expect(try scene.reply(to: "", "GET /containers/x/json").contains("cannot look up"))
    scene.view.isCurrent = false
    #expect(try scene.reply(to: user, "GET /containers/x/json").contains("not caught up"))
  }
}
