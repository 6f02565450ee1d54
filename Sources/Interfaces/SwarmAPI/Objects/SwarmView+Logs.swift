internal import APIDocuments
internal import Cluster
internal import Foundation
internal import NIOCore
internal import NIOHTTP1

/// A request for the output of a service or of one task, and the format of its lines.
struct LogRequest: Equatable, Sendable {
  let service: ServiceName
  let serviceID: String
  /// Nil for all.
  var task: TaskID?
  var nodes: [String] = []
  /// One task of the service for each node that has any.
  var tasksByNode: [String: TaskID] = [:]
  /// Lost nodes that have tasks. They are not asked.
  var lostNodes: [String] = []
  var tail: Int?
  var sinceMilliseconds: Int64?
  var follows = false
  var showsOutput = false
  var showsErrors = false
  var showsTimes = false
  var showsDetails = false
  /// A terminal has one stream, which is sent without frames.
  var hasTerminal = false

  func includes(_ line: LogLine) -> Bool {
    (task == nil || task == line.task) && (line.stream == .error ? showsErrors : showsOutput)
  }

  func bytes(of line: LogLine) -> ByteBuffer {
    var text = ""
    if showsTimes {
      let fraction = String(1_000 + max(0, line.wallClockMilliseconds) % 1_000).dropFirst()
      text += "\(SwarmView.wholeSeconds(line.wallClockMilliseconds)).\(fraction)000000Z "
    }
    if showsDetails {
      text += "com.docker.swarm.node.id=\(line.node),com.docker.swarm.service.id=\(serviceID),"
      text += "com.docker.swarm.task.id=\(line.task) "
    }
    return frame(text + line.text + "\n", stream: line.stream == .error ? 2 : 1)
  }

  /// Docker's streams are 1 for output, 2 for errors, and 3 for an error of the daemon, which ends the client.
  func frame(_ text: String, stream: UInt8) -> ByteBuffer {
    var frame = ByteBuffer()
    if !hasTerminal {
      frame.writeBytes([stream, 0, 0, 0])
      frame.writeInteger(UInt32(clamping: text.utf8.count))
    }
    frame.writeString(text)
    return frame
  }
}

extension SwarmView {
  func logRequest(_ text: String, in collection: Route.Collection, _ request: APIRequest) throws(APIError)
    -> LogRequest
  {
    var only: DesiredTask?
    let name: ServiceName
    if collection == .tasks {
      let found = try task(text)
      only = found
      name = found.service
    } else if collection == .services {
      name = try service(text).name
    } else {
      throw APIError(.notFound, "\(collection) have no logs")
    }
    var logs = LogRequest(service: name, serviceID: id(name))
    logs.task = only?.id
    for task in state.tasks(of: name) { logs.tasksByNode[task.node] = task.id }
    for node in state.nodes.values where node.description.runsContainers {
      guard only == nil || only?.node == node.name else { continue }
      if node.health == .ready {
        logs.nodes.append(node.name)
      } else if logs.tasksByNode[node.name] != nil {
        logs.lostNodes.append(node.name)
      }
    }
    logs.follows = request.flag("follow")
    logs.showsOutput = request.flag("stdout")
    logs.showsErrors = request.flag("stderr")
    logs.showsTimes = request.flag("timestamps")
    logs.showsDetails = request.flag("details")
    logs.hasTerminal = state.services[name]?.specification.template.options?.hasTerminal ?? false
    guard logs.showsOutput || logs.showsErrors else {
      throw APIError(.badRequest, "choose at least one stream: set `stdout` or `stderr`")
    }
    if let tail = request.query["tail"], !["", "all"].contains(tail) {
      guard let count = Int(tail) else { throw APIError(.badRequest, "invalid tail: use a number or `all`") }
      logs.tail = count < 0 ? nil : count
    }
    if let since = request.query["since"], !since.isEmpty {
      guard let seconds = Double(since), seconds >= 0, seconds < 9e9 else {
        throw APIError(.badRequest, "invalid since: use seconds since 1970")
      }
      logs.sinceMilliseconds = seconds == 0 ? nil : Int64(seconds * 1_000)
    }
    return logs
  }
}
