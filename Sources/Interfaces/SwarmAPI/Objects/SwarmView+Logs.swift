internal import APIDocuments
internal import Cluster
internal import Foundation
internal import NIOCore
internal import NIOHTTP1
internal import Support

/// A request for the output of a service or of one task, and the format of its lines.
struct LogRequest: Equatable, Sendable {
  let service: ServiceName
  let serviceID: String
  /// The task, or nil for all.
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

  /// One frame for each line.
  func frames(of lines: [LogLine]) -> ByteBuffer {
    var clock = LogClock { String(SwarmView.wholeSeconds($0).dropLast("00".count)) }
    var details: [TaskID: [UInt8]] = [:]
    var frames = ByteBuffer()
    var text: [UInt8] = []
    for line in lines {
      text.removeAll(keepingCapacity: true)
      if showsTimes {
        clock.append(line.wallClockMilliseconds, to: &text)
        text += "000000Z ".utf8
      }
      if showsDetails {
        let known = details[line.task] ?? Array(self.details(of: line).utf8)
        details[line.task] = known
        text += known
      }
      text += line.text.utf8
      text.append(UInt8(ascii: "\n"))
      appendFrame(text, stream: line.stream == .error ? 2 : 1, to: &frames)
    }
    return frames
  }

  /// An error of the daemon, which ends the client.
  func frame(ofFailure text: String) -> ByteBuffer {
    var frame = ByteBuffer()
    appendFrame(Array("\(text)\n".utf8), stream: 3, to: &frame)
    return frame
  }

  private func details(of line: LogLine) -> String {
    "com.docker.swarm.node.id=\(line.node),com.docker.swarm.service.id=\(serviceID),"
      + "com.docker.swarm.task.id=\(line.task) "
  }

  /// Docker's streams are 1 for output, 2 for errors, and 3 for an error of the daemon.
  private func appendFrame(_ text: [UInt8], stream: UInt8, to frames: inout ByteBuffer) {
    if !hasTerminal {
      frames.writeInteger(UInt32(stream), endianness: .little)
      frames.writeInteger(UInt32(clamping: text.count))
    }
    frames.writeBytes(text)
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
