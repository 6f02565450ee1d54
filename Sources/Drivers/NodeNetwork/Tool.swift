import Foundation
import ProgramRunner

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
    guard let path = Program.find(rawValue, fallback: "/usr/sbin:/sbin") else {
      throw .programMissing(rawValue, package: debianPackage)
    }
    return path
  }

  /// Returns the standard output.
  @discardableResult
  func run(_ arguments: [String], input: String = "") async throws(NetworkError) -> String {
    let program = Program([try path()] + arguments, environment: ["LC_ALL": "C"])
    let failure: String
    do {
      let ending = try await program.run(input: Array(input.utf8), outputLimit: 64 << 20, errorLimit: 4 << 20)
      if ending.code == 0 { return ending.text }
      failure = ending.errorLines.first ?? ending.status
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
