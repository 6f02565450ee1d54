import APIDocuments
import Cluster
import Quantities

extension [RemovedData] {
  /// A row for each directory.
  func table(now: Int64) -> String {
    var table = TextTable(["database", "node", "size", "set aside", "reason", "path"])
    for data in self {
      let age = data.setAsideMilliseconds.map { BackupStatus.age(seconds: (now - $0) / 1_000) } ?? "-"
      table.add([data.database, data.node, data.size, age, data.reasonText, data.path])
    }
    return table.text
  }
}

extension RemovedData {
  var size: String { bytes.map { SizeText(bytes: $0).description } ?? "?" }

  var summary: String { "\(path) on \(node) (\(size))".escapingControls }

  fileprivate var reasonText: String {
    switch reason {
    case .removed?: "the database is removed"
    case .replaced?: "replaced by a restore or a copy"
    case .recreated?: "of an earlier database"
    case .partlyDeleted?: "partly deleted"
    case .unrecognized(let text)?: text
    case nil: "-"
    }
  }
}
