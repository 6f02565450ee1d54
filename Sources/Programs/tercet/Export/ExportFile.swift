import APIClient
import APIDocuments
import ClusterAuthority
import Foundation

/// The file of `tercet cluster export`: JSON with a readable header and a sealed `ClusterExport`.
struct ExportFile: Codable {
  private static let currentFormat = 1

  let tercetExport: Int
  let cluster: String
  let created: String
  let sealed: SealedMessage

  init(_ export: ClusterExport, by home: OperatorClient.Configuration) throws {
    let credentials = Credentials(
      authorityPEM: home.authorityPEM, certificatePEM: home.certificatePEM, keyPEM: home.keyPEM)
    (tercetExport, cluster, created) = (Self.currentFormat, home.cluster, Date().ISO8601Format())
    do {
      sealed = try SealedMessage(Data(JSON.text(export).utf8), from: credentials)
    } catch {
      throw CommandFailure(.error, error.description)
    }
  }

  static func read(_ path: String) throws -> ExportFile {
    struct Header: Decodable { let tercetExport: Int }
    let handle = path == "-" ? FileHandle.standardInput : FileHandle(forReadingAtPath: path)
    guard let data = try? handle?.readToEnd() else {
      throw CommandFailure(.error, "\(path) cannot be read, or is empty")
    }
    if let format = try? JSONDecoder().decode(Header.self, from: data).tercetExport, format > currentFormat {
      throw CommandFailure(.error, "\(path) has format \(format); upgrade `tercet`")
    }
    guard let file = try? JSONDecoder().decode(Self.self, from: data) else {
      throw CommandFailure(.error, "\(path) is not a complete file of `tercet cluster export`")
    }
    return file
  }

  func open(with authority: Authority) throws -> ClusterExport {
    guard authority.cluster == cluster else {
      throw CommandFailure(
        .error,
        "the export is of cluster \(cluster), and the authority of \(authority.cluster); name the exported "
          + "cluster's authority with --authority")
    }
    do {
      return try JSONDecoder().decode(ClusterExport.self, from: try sealed.open(with: authority))
    } catch let error as AuthorityError {
      throw CommandFailure(.error, "nothing was changed: \(error.description)")
    } catch {
      throw CommandFailure(.error, "nothing was changed: the export is of a newer version; upgrade `tercet`")
    }
  }
}
