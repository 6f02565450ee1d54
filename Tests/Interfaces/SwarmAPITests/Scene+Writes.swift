import Cluster
import Foundation
import Manager
import NIOCore
import StackFile
import Testing

@testable import SwarmAPI

/// The scene as root on a manager uses it.
extension Scene {
  static var writable: Scene {
    var scene = Scene()
    scene.apply(.raise(.current))
    return scene
  }

  func write(_ method: String, _ target: String, _ body: String = "", login: String? = nil) throws -> Write {
    var request = APIRequest(method: method, target: target, userAgent: nil)
    request.registryAuthentication = login
    var swarm = SwarmView(view)
    swarm.author = .success("docker/a")
    let route = try #require(Route(request))
    let answer = try swarm.answer(route, request, body: JSON(parsing: ByteBuffer(string: body)))
    guard case .write(let write) = answer else { preconditionFailure("\(target) is not a write") }
    return write
  }

  @discardableResult
  mutating func send(_ method: String, _ target: String, _ body: String = "", login: String? = nil) throws
    -> Outcome
  {
    guard let edit = try write(method, target, body, login: login).edit else { return .unchanged }
    let proposal = Proposal(request: nil, origin: "docker/a", wallClockMilliseconds: 0, intent: .edit(edit))
    let index = view.state.appliedIndex + 1
    return view.state.apply(proposal, at: index).outcome
  }

  /// Reads an object, changes the text of its `Spec`, and writes that back.
  @discardableResult
  mutating func update(_ path: String, query: String = "", _ change: (String) -> String = { $0 }) throws
    -> Outcome
  {
    let document = try get(path)
    let text = String(buffer: try #require(document["Spec"]).bytes)
    let version = document.values("Version/Index")[0]
    return try send("POST", "\(path)/update?version=\(version)\(query)", change(text))
  }

  /// As `tercet deploy` does.
  mutating func deploy(file: String, as stack: String) throws {
    let surroundings = StackFile.Surroundings(readFile: { path in
      FileManager.default.contents(atPath: path).map { Array($0) }
    })
    let read = try StackFile.parse(
      text: file, fileName: "stack.yml", stackName: stack, surroundings: surroundings)
    apply(.deploy(read.0))
  }

  func service(_ name: String) throws -> Service {
    let key = try #require(ServiceName(name))
    return try #require(view.state.services[key]).specification
  }
}
