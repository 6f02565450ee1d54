internal import APIDocuments
internal import Cluster
internal import DequeModule
internal import Foundation
internal import NIOCore
internal import NIOHTTP1
internal import Synchronization

/// The tasks whose lines were sent lately. Docker's client inspects the task of each line, and gives up if it
/// is not found, as a task that has ended would be.
final class LoggedTasks: Sendable {
  private static let capacity = 10_000

  private struct Guarded {
    var documents: [String: JSON] = [:]
    var order = Deque<String>()
  }

  private let guarded = Mutex(Guarded())

  func document(of task: String) -> JSON? { guarded.withLock { $0.documents[task] } }

  func add(_ line: LogLine, serviceID: String) {
    let id = line.task.description
    guard document(of: id) == nil else { return }
    let entry: JSON = [
      "ID": id, "ServiceID": serviceID, "NodeID": line.node, "Slot": line.slot, "DesiredState": "shutdown",
      "Spec": JSON(["ContainerSpec": JSON([:])]), "Status": JSON(["State": "shutdown"]),
    ]
    guarded.withLock { tasks in
      if tasks.documents.updateValue(entry, forKey: id) == nil { tasks.order.append(id) }
      guard tasks.order.count > Self.capacity else { return }
      let oldest = tasks.order.removeFirst()
      tasks.documents[oldest] = nil
    }
  }
}

extension ClientSession {
  /// Streams the lines of all nodes as they come, and closes the connection.
  func send(_ logs: LogRequest, through gateway: any SwarmGateway) async throws {
    var head = MessageHead(status: .ok)
    head.headers.add(name: "Content-Type", value: "application/vnd.docker.raw-stream")
    head.headers.add(name: "Transfer-Encoding", value: "chunked")
    head.headers.add(name: "Connection", value: "close")
    try await client.write(head.bytes)
    let copying = Task {
      defer { client.close() }
      let failures = await copy(logs, through: gateway)
      if !failures.isEmpty {
        try await client.writeChunk(logs.frame(ofFailure: failures.joined(separator: "; ")))
      }
      try await client.writeChunk(ByteBuffer())
    }
    // A client that leaves ends streams that are idle.
    try? await client.waitUntilClosed()
    copying.cancel()
    _ = await copying.result
  }

  /// - Returns: a sentence for each node whose lines are missing.
  private func copy(_ logs: LogRequest, through gateway: any SwarmGateway) async -> [String] {
    await withTaskGroup(of: [String].self) { group in
      for node in logs.lostNodes { group.addTask { [await missing(node, "it is lost", in: logs)] } }
      for node in logs.nodes { group.addTask { await copy(logs, on: node, through: gateway) } }
      var failures: [String] = []
      for await more in group { failures += more }
      return failures.sorted()
    }
  }

  private func copy(_ logs: LogRequest, on node: String, through gateway: any SwarmGateway) async -> [String]
  {
    let range = LogRange(tail: logs.tail, sinceMilliseconds: logs.sinceMilliseconds, follows: logs.follows)
    var failures: [String] = []
    do {
      for try await part in try await gateway.logs(of: logs.service, range, on: node) {
        switch part {
        case .missing(let reason): failures.append(await missing(node, reason, in: logs))
        case .lines(let lines): try await write(lines.filter(logs.includes), of: logs)
        }
      }
    } catch {
      failures.append(await missing(node, "\(error)", in: logs))
    }
    return failures
  }

  private func write(_ lines: [LogLine], of logs: LogRequest) async throws {
    // An empty chunk would end the response.
    guard !lines.isEmpty else { return }
    var tasks: Set<TaskID> = []
    for line in lines where tasks.insert(line.task).inserted {
      loggedTasks.add(line, serviceID: logs.serviceID)
    }
    try await client.writeChunk(logs.frames(of: lines))
  }

  /// A followed stream may never end, so there the sentence is also sent at once, as a line of a task.
  private func missing(_ node: String, _ reason: String, in logs: LogRequest) async -> String {
    let sentence = "the lines of node \(node) are missing: \(reason)"
    if logs.follows, let task = logs.tasksByNode[node] {
      let line = LogLine(
        task: task, slot: 0, node: node, stream: .error,
        wallClockMilliseconds: Int64(Date().timeIntervalSince1970 * 1_000), text: "tercet: \(sentence)")
      // A failure means that the client has left.
      try? await write([line], of: logs)
    }
    return sentence
  }
}
