import APIDocuments
import ClusterAuthority
import Foundation

/// The file of `tercet cluster export --passphrase-file`. It has the header of an `ExportFile`.
struct PassphraseExportFile: Codable {
  static let format = 3

  let tercetExport: Int
  let cluster: String
  let created: String
  let sealed: PassphraseSeal

  init(_ export: ClusterExport, of cluster: String, passphrase: String) throws {
    tercetExport = Self.format
    self.cluster = cluster
    created = Date().ISO8601Format()
    sealed = try PassphraseSeal(
      Data(JSON.text(export).utf8), header: "\(cluster) \(created)", passphrase: passphrase)
  }

  func open(with passphrase: String) throws -> ClusterExport {
    do {
      let content = try sealed.open(header: "\(cluster) \(created)", passphrase: passphrase)
      return try JSONDecoder().decode(ClusterExport.self, from: content)
    } catch PassphraseSeal.Failure.wrongPassphrase {
      throw CommandFailure(
        .error,
        "nothing was changed: the passphrase does not open the export; use the one that it was made with")
    } catch PassphraseSeal.Failure.damaged {
      throw CommandFailure(
        .error, "nothing was changed: the export is damaged; use another copy, or an earlier export")
    } catch is DecodingError {
      throw CommandFailure(.error, "nothing was changed: the export is of a newer version; upgrade `tercet`")
    }
  }
}
