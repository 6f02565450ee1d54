import APIDocuments
import Cluster
import DockerEngine

extension DockerEngine {
  /// A service's lines on this node, as API documents.
  func lines(
    of service: ServiceName, node: String, tail: Int?, sinceMilliseconds: Int64?, follows: Bool
  ) -> AsyncThrowingStream<APIDocuments.LogLine, any Error> {
    let query = LogQuery(
      scope: .service(service), tail: tail,
      sinceNanoseconds: sinceMilliseconds.map(Timestamp.nanoseconds(sinceMilliseconds:)),
      follows: follows)
    return logs(query) { line in
      APIDocuments.LogLine(
        task: line.task, slot: line.slot, node: node, stream: line.stream == .output ? .output : .error,
        wallClockMilliseconds: line.nanoseconds / 1_000_000, text: line.text)
    }
  }
}
