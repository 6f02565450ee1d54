import APIDocuments
import Cluster

extension NodeList.Node {
  /// The architecture as images name it, such as `amd64`.
  var imageArchitecture: String? { architecture.map { ["x86_64": "amd64", "aarch64": "arm64"][$0] ?? $0 } }

  func satisfies(_ constraints: [Constraint]) -> Bool {
    var description = NodeDescription(name: name, zone: zone, address: address)
    description.labels = labels.map { Setting($0.key, $0.value) }.sortedByName()
    description.isManager = isWorker != true
    description.architecture = architecture ?? description.architecture
    return Node(description: description).satisfies(constraints)
  }
}
