import APIClient
import APIDocuments
import Foundation
import YAMLReader

/// The operator's directory: `operator.yaml` and the certificates that it names.
struct OperatorHome {
  let path: String

  /// The directory of the admin that `machine add` makes on the first machine.
  static let founderPath = "/etc/tercet/operator"

  /// The given directory, else `TERCET_HOME`, else `~/.tercet`.
  static func find(_ told: String?, environment: [String: String] = ProcessInfo.processInfo.environment)
    -> OperatorHome
  {
    let home = environment["HOME"] ?? "/root"
    return OperatorHome(path: told ?? environment["TERCET_HOME"] ?? "\(home)/.tercet")
  }

  var hasOperator: Bool { FileManager.default.fileExists(atPath: path + "/operator.yaml") }

  /// `tercetd.yaml` names its certificates and managers in the same way.
  struct File: Decodable {
    struct Certificates: Decodable {
      let authority: String
      let certificate: String
      let key: String
    }

    struct Manager: Decodable {
      let name: String
      let zone: String
      let address: String
      let operators: Int?

      var endpoint: NodeEndpoint {
        NodeEndpoint(
          name: name, zone: zone, address: address, port: operators ?? DaemonConfigurationText.operatorsPort)
      }
    }

    let cluster: String
    let certificates: Certificates
    let managers: [Manager]
  }

  /// - Throws: `CommandFailure` with the file and what is wrong with it.
  func read() throws -> OperatorClient.Configuration {
    let file = try decode(try text(of: "operator.yaml"))
    guard !file.managers.isEmpty else {
      throw CommandFailure(.error, "\(path)/operator.yaml names no managers")
    }
    for (place, manager) in file.managers.enumerated() {
      guard let port = manager.operators, !(1...65_535).contains(port) else { continue }
      throw CommandFailure(
        .error,
        "\(path)/operator.yaml: managers[\(place)].operators must be a port from 1 to 65535, not \(port)")
    }
    let written = file.managers.map(\.endpoint)
    var configuration = OperatorClient.Configuration(
      cluster: file.cluster,
      managers: LearnedManagers.read(in: path, of: file.cluster, order: written.map(\.name)) ?? written,
      authorityPEM: try text(of: file.certificates.authority),
      certificatePEM: try text(of: file.certificates.certificate), keyPEM: try text(of: file.certificates.key)
    )
    configuration.onManagers = { [path, cluster = file.cluster] in
      LearnedManagers(cluster: cluster, managers: $0).save(in: path)
    }
    configuration.gateways = SSHGateways.known(in: self)
    configuration.expiry = OwnKey(configuration)?.expiry
    configuration.requiresMinimumLevel = true
    return configuration
  }

  /// The paths of the operator's key and certificate.
  ///
  /// - Throws: `CommandFailure`.
  func keyFiles() throws -> (key: String, certificate: String) {
    let names = try decode(try text(of: "operator.yaml")).certificates
    return (file(named: names.key), file(named: names.certificate))
  }

  private func file(named name: String) -> String { name.hasPrefix("/") ? name : "\(path)/\(name)" }

  private func decode(_ text: String) throws -> File {
    let file = "\(path)/operator.yaml"
    do {
      return try YAML.decode(File.self, from: text)
    } catch let error as DecodingError {
      throw CommandFailure(.error, "\(file): \(error.place)")
    } catch let failure as YAMLFailure {
      throw CommandFailure(.error, Self.diagnostic(of: file, failure))
    } catch {
      throw CommandFailure(.error, "\(file): \(error)")
    }
  }

  /// The parser's error on one line, with its position.
  private static func diagnostic(of file: String, _ failure: YAMLFailure) -> String {
    let place = "\(file):\(failure.position.line):\(failure.position.column)"
    return switch failure.kind {
    case .syntax(let problem, _): "\(place): error: no valid YAML: \(problem)"
    case .tooLarge, .aliasAsKey, .tooManyAliases: "\(place): error: \(failure)"
    case .badCharacter, .duplicateKeys, .other: "\(file): error: no valid YAML: \(failure)"
    }
  }

  private func text(of name: String) throws -> String {
    let file = file(named: name)
    do {
      return try String(contentsOfFile: file, encoding: .utf8)
    } catch {
      throw CommandFailure(
        .error,
        "\(file) cannot be read; name the operator's directory from `tercet init`, `join` or `bootstrap` with --home or TERCET_HOME, or get one with `tercet login root@MANAGER`"
      )
    }
  }
}
