import APIClient
import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import Support
import YAMLReader

/// The parts of this machine's `tercetd.yaml` that a move to another address needs.
struct NodeFiles {
  private struct File: Decodable {
    let cluster: String
    let node: String
    let role: String?
    let address: String
    let bindAddress: String?
    let dataDirectory: String?
    let dataFolder: String?
    let listen: [String: String]?
    let certificates: OperatorHome.File.Certificates
    let managers: [OperatorHome.File.Manager]
  }

  private let directory: String
  private let file: File

  var path: String { directory + "/tercetd.yaml" }
  var name: String { file.node }
  var cluster: String { file.cluster }
  var address: String { file.address }
  /// The bind address, or nil unless the node is behind NAT.
  var bindAddress: String? { file.bindAddress == file.address ? nil : file.bindAddress }
  var isWorker: Bool { file.role == "worker" }

  /// - Throws: `CommandFailure`.
  init(directory: String) throws {
    self.directory = directory
    let path = directory + "/tercetd.yaml"
    guard let text = try? String(contentsOfFile: path, encoding: .utf8) else {
      throw CommandFailure(.error, "\(path) cannot be read; run the command as root on the node that moves")
    }
    guard let file = try? YAML.decode(File.self, from: text) else {
      throw CommandFailure(.error, "\(path) is not valid; `tercetd --check` tells why")
    }
    self.file = file
  }

  /// The node's addresses in the file, except for the new one. An edit by hand may have changed only some.
  func formerAddresses(movingTo new: String) -> [String] {
    let listening = (file.listen ?? [:]).values
      .map { $0[..<($0.lastIndex(of: ":") ?? $0.endIndex)].trimmingCharacters(in: ["[", "]"]) }.filter {
        !["0.0.0.0", "::"].contains($0)
      }
    let own = file.address == new ? file.managers.filter { $0.name == name }.map(\.address) : []
    return Set([file.address] + own + listening.filter { !LocalAddress.isOwn($0) }).subtracting([new])
      .sorted()
  }

  /// The managers as tercetd last knew them, and as the file names them. Either list may be outdated.
  private var managerLists: [[NodeEndpoint]] {
    let saved = (file.dataDirectory ?? file.dataFolder).flatMap {
      FileManager.default.contents(atPath: absolute($0) + "/managers.json")
    }
    let remembered = saved.flatMap { try? JSONDecoder().decode([ManagerMember].self, from: $0) }?
      .map(\.operatorsEndpoint)
    let written = file.managers.map(\.endpoint)
    return remembered == nil || remembered == written ? [written] : [remembered ?? [], written]
  }

  /// Clients with the node's own certificate, one for each list of managers. They find this node at its new address.
  func clients(movingTo new: String) throws -> [OperatorClient] {
    func text(_ name: String) throws -> String {
      guard let text = try? String(contentsOfFile: absolute(name), encoding: .utf8) else {
        throw CommandFailure(.error, "\(absolute(name)) cannot be read; run the command as root")
      }
      return text
    }
    return try managerLists.map { managers in
      let endpoints = managers.map {
        $0.name == name ? NodeEndpoint(name: name, zone: $0.zone, address: new, port: $0.port) : $0
      }
      var configuration = OperatorClient.Configuration(
        cluster: cluster, managers: endpoints, authorityPEM: try text(file.certificates.authority),
        certificatePEM: try text(file.certificates.certificate), keyPEM: try text(file.certificates.key))
      configuration.requiresMinimumLevel = true
      return try OperatorClient(configuration)
    }
  }

  /// Reads the node's certificate as it is now.
  func isCertified(for address: String) -> Bool {
    guard let text = try? String(contentsOfFile: absolute(file.certificates.certificate), encoding: .utf8)
    else { return false }
    return (try? CertificateDetails(pem: text))?.covers(address: address) == true
  }

  private func absolute(_ path: String) -> String { path.hasPrefix("/") ? path : "\(directory)/\(path)" }

  /// Replaces whole addresses, and keeps the rest of the file, its owner and its mode.
  ///
  /// - Throws: `CommandFailure`.
  static func replace(_ former: [String], with new: String, inFile link: String) throws {
    let path = URL(filePath: link).resolvingSymlinksInPath().path
    guard let old = try? String(contentsOfFile: path, encoding: .utf8),
      let attributes = try? FileManager.default.attributesOfItem(atPath: path)
    else {
      throw CommandFailure(.error, "\(path) cannot be read")
    }
    let text = replacing(former, with: new, in: old)
    guard text != old else { return }
    func number(_ key: FileAttributeKey) -> UInt32 { (attributes[key] as? NSNumber)?.uint32Value ?? 0 }
    do throws(AtomicFile.Failure) {
      try AtomicFile(path).write(
        Array(text.utf8), mode: number(.posixPermissions),
        owner: (number(.ownerAccountID), number(.groupOwnerAccountID)))
    } catch {
      throw CommandFailure(.error, "\(path) cannot be written: \(error)")
    }
  }

  static func replacing(_ former: [String], with new: String, in text: String) -> String {
    let word = new.contains(":") ? #/[0-9A-Za-z:]+/# : #/[0-9A-Za-z.]+/#
    return text.replacing(word) { former.contains(String($0.output)) ? new : String($0.output) }
  }
}
