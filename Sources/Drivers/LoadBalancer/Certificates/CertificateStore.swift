import Cluster
import Foundation
import Support

/// The routes' certificates, in a directory that only root can enter. It is on a tmpfs, so the calls do not block.
///
/// HAProxy's master reads the list there at each start and reload, and one bad entry would stop it. So a file is
/// listed only after HAProxy has accepted it: earlier releases committed pairs unchecked, and this node's OpenSSL may
/// be stricter than `CertificateCheck`. After a boot the list is empty (`deploy/systemd/tmpfiles.conf`).
struct CertificateStore: Sendable {
  /// Names another list in HAProxy's environment. A check of the configuration then saves 4 ms for each certificate.
  static let listVariable = "TERCET_CERTIFICATES"

  static func list(in directory: String) -> String { "\(directory)/list" }

  let directory: String
  let program: String
  /// The path of each host's file. The names inside a certificate do not count: they may be another stack's.
  private(set) var paths: [String: String] = [:]
  private(set) var refused: [BalancerObservation.RefusedCertificate] = []
  private var known: [Balancing.Certificate: Result<CertificateFile, CertificateFile.Refusal>] = [:]

  init(directory: String, program: String) {
    self.directory = directory
    self.program = program
  }

  var list: String { Self.list(in: directory) }

  /// The texts of the accepted files, by path.
  var texts: [String: String] {
    Dictionary(known.values.compactMap { try? $0.get() }.map { (path(of: $0), $0.text) }) { first, _ in first
    }
  }

  /// Writes the files and the list. The hosts of a refused certificate keep the one that they had.
  mutating func store(_ certificates: [Balancing.Certificate]) async throws(LoadBalancerError) {
    guard mkdir(directory, 0o700) == 0 || errno == EEXIST, chmod(directory, 0o700) == 0 else {
      throw .fileUnwritable(path: directory, reason: String(cString: strerror(errno)))
    }
    let previous = readList()
    let results = certificates.map { known[$0] ?? .success(CertificateFile($0)) }
    let listed = Set(previous.values)
    let new = results.compactMap { try? $0.get() }.filter { !listed.contains(path(of: $0)) }
    for file in new { try write(file.text, to: path(of: file)) }
    let refusals = try await check(new[...])
    paths = [:]
    refused = []
    known = [:]
    for (certificate, parsed) in zip(certificates, results) {
      let result = parsed.flatMap { file in refusals[file.name].map { .failure($0) } ?? .success(file) }
      known[certificate] = result
      if case .failure(let refusal) = result {
        refused.append(.init(name: certificate.name, reason: refusal.reason))
      }
      for host in certificate.hosts { paths[host] = (try? result.get()).map(path) ?? previous[host] }
    }
    try write(paths.sorted(by: <).map { "\($0.value) \($0.key)\n" }.joined(), to: list)
    let kept = Set(paths.values).union([list])
    for name in (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    where !kept.contains("\(directory)/\(name)") {
      unlink("\(directory)/\(name)")
    }
  }

  private func path(of file: CertificateFile) -> String { "\(directory)/\(file.name)" }

  private func readList() -> [String: String] {
    var paths: [String: String] = [:]
    for line in ((try? String(contentsOfFile: list, encoding: .utf8)) ?? "").split(separator: "\n") {
      let words = line.split(separator: " ").map(String.init)
      if words.count == 2, access(words[0], F_OK) == 0 { paths[words[1]] = words[0] }
    }
    return paths
  }

  /// The refused files, by name. HAProxy stops at the first, so a failed batch is halved.
  private func check(_ files: ArraySlice<CertificateFile>) async throws(LoadBalancerError)
    -> [String: CertificateFile.Refusal]
  {
    guard let first = files.first else { return [:] }
    let trial = "\(directory)/trial"
    let trialList = "\(directory)/trial-list"
    try write(files.map { "\(path(of: $0)) trial\n" }.joined(), to: trialList)
    let frontend = section("frontend trial") {
      "timeout client 1s"
      "bind abns@trial ssl strict-sni crt-list \(trialList) \(Rendering.tlsOptions)"
    }
    try write(frontend + "\n", to: trial)
    do throws(LoadBalancerError) {
      try await ConfigurationFile.check(trial, with: program)
      return [:]
    } catch .fileRefused(_, let output) where output.contains("[ALERT]") {
      guard files.count > 1 else { return [first.name: .init(reason: reason(in: output, for: first))] }
      let half = files.count / 2
      let lower = try await check(files.prefix(half))
      return try await check(files.dropFirst(half)).merging(lower) { $1 }
    }
  }

  private func reason(in output: String, for file: CertificateFile) -> FailureText {
    let line = output.components(separatedBy: "\n").first { $0.contains(file.name) } ?? output
    let cause = (line.components(separatedBy: " : ").last ?? line)
      .replacingOccurrences(of: " '\(path(of: file))'", with: "")
      .replacingOccurrences(of: " in '\(path(of: file)).key'", with: "")
    return "the key is not the certificate's, or one of them is damaged or too weak: \(quoting: cause)"
  }

  private func write(_ text: String, to path: String) throws(LoadBalancerError) {
    do {
      try AtomicFile(path).write(Array(text.utf8), mode: 0o600)
    } catch {
      throw .fileUnwritable(path: path, reason: "\(error)")
    }
  }
}
