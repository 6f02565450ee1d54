import Foundation
import Subprocess
import SystemPackage

/// The programs that the network is set up with.
enum Tool: String, CaseIterable {
  case ip, bridge, ss, nft, iptables, conntrack, unbound, nsenter
  case wg
  case wireguardGo = "wireguard-go"

  /// The tools that every node needs.
  static var required: [Tool] { allCases.filter { $0 != .wg && $0 != .wireguardGo } }

  private var debianPackage: String {
    switch self {
    case .ip, .bridge, .ss: "iproute2"
    case .nft: "nftables"
    case .nsenter: "util-linux"
    case .iptables, .conntrack, .unbound, .wireguardGo: rawValue
    case .wg: "wireguard-tools"
    }
  }

  func path() throws(NetworkError) -> String {
    let searchPath = ProcessInfo.processInfo.environment["PATH"] ?? ""
    let directories: [Substring] = "\(searchPath):/usr/sbin:/sbin".split(separator: ":")
    guard
      let path = directories.map({ "\($0)/\(rawValue)" }).first(where: FileManager.default.isExecutableFile)
    else {
      throw .programMissing(rawValue, package: debianPackage)
    }
    return path
  }

  /// Returns the standard output.
  @discardableResult
  func run(_ arguments: [String], input: String = "") async throws(NetworkError) -> String {
    let path = try path()
    let failure: String
    do {
      let result = try await Subprocess.run(
        .path(FilePath(path)), arguments: Arguments(arguments), environment: .custom(["LC_ALL": "C"]),
        input: .inputWriter, output: .string(limit: 64 << 20), error: .string(limit: 4 << 20)
      ) {
        // A program may fail before it has read everything, at which Subprocess' own inputs trap. Its status tells why.
        if !input.isEmpty { _ = try? await $0.standardInputWriter.write(Array(input.utf8)) }
      }
      if result.terminationStatus.isSuccess { return result.standardOutput }
      failure =
        result.standardError.split(separator: "\n").first.map(String.init) ?? "\(result.terminationStatus)"
    } catch {
      failure = "\(error)"
    }
    throw .programFailed(rawValue, output: String(failure.prefix(300)))
  }

  func succeeds(_ arguments: [String]) async -> Bool { (try? await run(arguments)) != nil }

  /// Runs an iproute2 query.
  func query<Answer: Decodable>(_ arguments: String...) async throws(NetworkError) -> [Answer] {
    try await query(arguments)
  }

  func query<Answer: Decodable>(_ arguments: [String]) async throws(NetworkError) -> [Answer] {
    let output = try await run(["-json"] + arguments)
    do {
      return try JSONDecoder().decode([Answer].self, from: Data(output.utf8))
    } catch {
      throw .programFailed(rawValue, output: "its JSON cannot be read: \(error)")
    }
  }
}
