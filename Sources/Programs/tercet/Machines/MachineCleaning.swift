import APIDocuments
import Foundation
import Support
import YAMLReader

/// Ends a removed node on its machine, and deletes its keys. Databases, volumes, images and packages stay.
struct MachineCleaning {
  /// The paths in `tercetd.yaml`.
  private struct File: Decodable {
    struct Section: Decodable {
      var socket: String?
      var configuration: String?
      var dataDirectory: String?
      var dataFolder: String?
      var key: String?
    }

    var cluster: String
    var dataDirectory: String?
    var dataFolder: String?
    var certificates: Section?
    var docker: Section?
    var postgres: Section?
    var haproxy: Section?
  }

  let machine: MachineShell
  let home: OperatorHome
  let options: ClusterOptions

  /// Returns false, after a warning, if the containers and the network setup remain.
  func run() async throws -> Bool {
    options.say("\(machine.name): stopping the node's programs, and deleting its keys")
    let facts = Facts(try await machine.change(.readSetup, "reading /etc/tercet"))
    func bytes(_ name: String) -> [UInt8]? {
      facts[name].flatMap { Data(base64Encoded: $0) }.map { Array($0) }
    }
    let text = String(decoding: bytes("tercetd.yaml") ?? [], as: UTF8.self)
    guard let file = try? YAML.decode(File.self, from: text),
      let data = file.dataDirectory ?? file.dataFolder,
      !data.isEmpty, !file.cluster.contains("/")
    else {
      throw CommandFailure(
        .error, "\(machine.name): its tercetd.yaml is not valid; `tercetd --check` tells why")
    }
    if let key = bytes("authority.key"), let certificate = bytes("authority.pem") {
      try rescue(["authority.key": key, "authority.pem": certificate], of: file.cluster)
    }
    let paths: [String?] = [
      data, file.postgres?.dataDirectory ?? file.postgres?.dataFolder, file.haproxy?.configuration,
      file.docker.map { $0.socket ?? "/var/run/docker.sock" }, file.certificates?.key, file.postgres?.key,
    ]
    let output = try await machine.change(.clean, "cleaning", ([file.cluster] + paths).map { $0 ?? "" })
    guard Facts(output)["containers"] == "remain" else { return true }
    StandardError.line(
      "tercet: warning: \(machine.name): it has no tercetd 0.5 or later, so the old node's containers, networks, "
        + "addresses and packet rules remain. To remove them, run as root there:\n"
        + "  for l in tercet.cluster=\(file.cluster) tercet.holds; do docker ps -aqf label=$l | xargs -r docker stop | "
        + "xargs -r docker rm; docker network prune -f --filter label=$l; done; reboot")
    return false
  }

  /// A founder may still have the only copy of the key that opens exports.
  private func rescue(_ files: [String: [UInt8]], of cluster: String) throws {
    let directory = "\(home.path)/authority-\(cluster)"
    mkdir(directory, 0o700)
    do throws(AtomicFile.Failure) {
      for (name, bytes) in files {
        try AtomicFile("\(directory)/\(name)").write(bytes, mode: 0o600)
        try AtomicFile.synchronizeDirectory(of: "\(directory)/\(name)")
      }
    } catch {
      throw CommandFailure(
        .error,
        "cannot write \(directory): \(error); move /etc/tercet/authority/ off \(machine.name) yourself")
    }
    options.say("\(machine.name): its /etc/tercet/authority/ is now \(directory); move that to a safe place")
  }
}
