import APIDocuments
import Cluster
import Quantities

extension SharedVolumeStatus {
  static let header = ["shared volume", "database", "size", "state", "mounted on"]

  /// The cells below `header`.
  var cells: [String] {
    let nodes = mounts.map { $0.condition == .ready ? $0.node : "\($0.node) (\($0.condition))" }
    return [
      name, database, bytes.map { SizeText(bytes: $0).description } ?? "-", "\(state)",
      nodes.isEmpty ? "-" : nodes.joined(separator: ", "),
    ]
  }

  /// The volume's activity, or nil unless its files are on their way into the database.
  var activity: String? { progress.map { "volume \(name): \($0)".escapingControls } }
}

extension [SharedVolumeStatus] {
  /// The table for `tercet status`; empty if there are no shared volumes.
  var table: String {
    guard !isEmpty else { return "" }
    var table = TextTable(SharedVolumeStatus.header)
    for volume in self { table.add(volume.cells) }
    return (table.lines + compactMap(\.activity)).map { $0 + "\n" }.joined()
  }
}
