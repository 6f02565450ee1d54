import APIDocuments
import Quantities

extension [KeptAnonymousVolume] {
  func table(now: Int64) -> String {
    var table = TextTable(["kept anonymous", "service", "slot", "mounted at", "node", "size", "kept", "path"])
    for volume in self {
      table.add([
        volume.shortName, volume.service, "\(volume.slot)", volume.target, volume.node, volume.size,
        BackupStatus.age(seconds: (now - volume.keptMilliseconds) / 1_000), volume.path,
      ])
    }
    return table.text
  }
}

extension KeptAnonymousVolume {
  /// The name, shortened as Docker shortens its IDs.
  var shortName: String { String(name.prefix(12)) }

  var size: String { bytes.map { SizeText(bytes: $0).description } ?? "?" }

  var summary: String { "\(shortName) on \(node) (\(size)): \(target) of \(service), slot \(slot)" }
}
