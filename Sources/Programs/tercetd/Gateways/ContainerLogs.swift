import APIDocuments
import Cluster
import DockerEngine

extension DockerEngine {
  /// The lines of a service or a stack on this node, as API documents.
  func lines(of scope: LogScope, _ range: LogRange, node: String) -> LogStream<APIDocuments.LogLine> {
    let containers: LogQuery.Scope =
      switch scope {
      case .service(let name): .service(name)
      case .stack(let name): .stack(name)
      }
    let namesServices = containers == .stack(scope.stack)
    let query = LogQuery(
      scope: containers, tail: range.tail,
      sinceNanoseconds: range.sinceMilliseconds.map(Timestamp.nanoseconds(sinceMilliseconds:)),
      untilNanoseconds: range.untilMilliseconds.map { Timestamp.nanoseconds(sinceMilliseconds: $0 + 1) - 1 },
      follows: range.follows)
    return logParts(query) { part -> LogPart<APIDocuments.LogLine> in
      switch part {
      case .missing(let task, let error): return .missing("task \(task): \(error)")
      case .lines(let lines):
        return .lines(
          lines.map { line in
            var document = APIDocuments.LogLine(
              task: line.task, slot: line.slot, node: node, stream: line.stream == .output ? .output : .error,
              wallClockMilliseconds: line.nanoseconds / 1_000_000, text: line.text)
            if namesServices { document.service = line.service.description }
            return document
          })
      }
    }
  }
}
