import Cluster
import Foundation
import Manager
import NIOCore
import StackFile
import Testing

@testable import SwarmAPI

/// The scene as root on a manager uses it.
extension Scene {
  var root: SwarmView {
    var swarm = SwarmView(view)
    swarm.author = .success("docker/a")
    swarm.deployment = deployment
    swarm.resolvedDigest = registryDigest
    return swarm
  }

  /// `get` as root.
  func read(_ target: String) throws -> JSON {
    let request = APIRequest(method: "GET", target: target, userAgent: nil)
    let route = try #require(Route(request))
    guard case .document(let document) = try root.answer(route, request, body: nil) else {
      preconditionFailure("\(target) is not a document")
    }
    return document
  }

  func write(_ method: String, _ target: String, _ body: String = "", login: String? = nil) throws -> Write {
    var request = APIRequest(method: method, target: target, userAgent: nil)
    request.registryAuthentication = login
    let route = try #require(Route(request))
    let answer = try root.answer(route, request, body: JSON(parsing: ByteBuffer(string: body)))
    guard case .write(let write) = answer else { preconditionFailure("\(target) is not a write") }
    return write
  }

  @discardableResult
  mutating func send(_ method: String, _ target: String, _ body: String = "", login: String? = nil) throws
    -> Outcome
  {
    let write = try write(method, target, body, login: login)
    guard let edit = write.edit else { return .unchanged }
    let outcome = submit(.edit(edit))
    if let intent = write.followUp, !outcome.isRefused { _ = submit(intent) }
    return outcome
  }

  private mutating func submit(_ intent: Intent) -> Outcome {
    let proposal = Proposal(request: nil, origin: "docker/a", wallClockMilliseconds: 0, intent: intent)
    let index = view.state.appliedIndex + 1
    let (applied, violated) = view.state.applyAndCheck(proposal, at: index)
    #expect(violated == [])
    return applied.outcome
  }

  /// Reads an object, changes the text of its `Spec`, and writes that back.
  ///
  /// - Parameter masked: it is read by a client that may not write yet.
  @discardableResult
  mutating func update(
    _ path: String, query: String = "", masked: Bool = false, _ change: (String) -> String = { $0 }
  ) throws -> Outcome {
    let document = try masked ? get(path) : read(path)
    let version = document.values("Version/Index")[0]
    let text = try #require(document["Spec"]).source
    return try send("POST", "\(path)/update?version=\(version)\(query)", change(text))
  }

  /// As `tercet deploy` does.
  mutating func deploy(file: String, as stack: String, expecting outcome: Outcome = .accepted) throws {
    let surroundings = StackFile.Surroundings(readFile: { path in
      FileManager.default.contents(atPath: path).map { Array($0) }
    })
    let read = try StackFile.parse(
      text: file, fileName: "stack.yml", stackName: stack, surroundings: surroundings)
    apply(.deploy(read.0), expecting: outcome)
  }

  func service(_ name: String) throws -> Service {
    let key = try #require(ServiceName(name))
    return try #require(view.state.services[key]).specification
  }
}

extension JSON {
  var source: String { String(buffer: bytes) }

  static func parse(_ text: String) throws -> JSON { try #require(JSON(parsing: ByteBuffer(string: text))) }
}
