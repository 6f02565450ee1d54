import APIDocuments

extension OperationStatus {
  var progressText: String {
    let time = remainingSeconds.map { $0 > 0 ? "\($0) s left" : "overdue" }
    return [phase, stopsServices ? "services down" : nil, time].compactMap(\.self).joined(separator: ", ")
  }
}

extension [OperationStatus] {
  /// Empty if there are none.
  func table(withOwners: Bool = false) -> String {
    guard !isEmpty else { return "" }
    var table = TextTable(["operation", "nodes", "phase"] + (withOwners ? ["owner"] : []))
    for operation in self {
      let nodes =
        operation.nodes.count > 3 ? "\(operation.nodes.count) nodes" : operation.nodes.joined(separator: ",")
      let owner = withOwners ? [operation.owner ?? "-"] : []
      table.add([operation.id, nodes.isEmpty ? "-" : nodes, operation.progressText] + owner)
    }
    return table.text + "\n"
  }
}
