import APIDocuments
import Cluster

extension Checkup {
  private var dataPaths: [(node: String, path: DataPathStatus)] {
    (status?.network?.nodes ?? []).compactMap { node in node.dataPath.map { (node.name, $0) } }
  }

  /// The faults that the nodes' own probes have found.
  var dataPathProblems: [(level: Finding.Level, message: String, remedy: String)] {
    hostProblems
      + dataPaths.flatMap { node, path in
        path.faults.map { fault -> (level: Finding.Level, message: String, remedy: String) in
          (fault.step == .probe ? .warning : .error, "\(node): \(fault.message)", fault.remedy)
        }
      }
  }

  private var hostProblems: [(level: Finding.Level, message: String, remedy: String)] {
    let codes: [ProblemCode] = [.dockerNetworkMissing, .hostKeepsChanging, .hostUnfit, .nodeAddressMissing]
    return (status?.problemDetails ?? []).filter { codes.contains($0.code) }.map {
      (.error, $0.message, $0.nextStep)
    }
  }

  var dataPathSummary: String {
    let proven = dataPaths.filter { $0.path.passed.contains("name") && $0.path.passed.contains("service") }
    let others = (status?.network?.nodes ?? []).map(\.name).filter { !proven.map(\.node).contains($0) }
    guard !proven.isEmpty else { return "not probed: it takes a task on the cluster network" }
    return "names and service addresses work on \(proven.map(\.node).joined(separator: ", "))"
      + (others.isEmpty ? "" : "; no result from \(others.joined(separator: ", "))")
  }
}
