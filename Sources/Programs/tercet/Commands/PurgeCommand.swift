import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import Foundation

struct PurgeCommand: ClusterCommand {
  static let configuration = CommandConfiguration(
    commandName: "purge",
    abstract: "Purges URLs from all caches.",
    discussion: """
      Waits until all reachable caches have applied the purge, and names the others; --wait waits for those \
      too. An unreachable cache gets its purges in order when it returns. Until then it may serve the old \
      page: /cache at its zone endpoint answers 503 once a purge has been pending for too long.

      An address is cleaned up as a browser does it. A pattern such as /news/* is refused, with the ban that \
      does it. `tercet cache log` shows the recent purges.

      Examples:
        tercet purge https://www.example.org/news
        tercet purge /news                      # under every host
        tercet purge --ban 'obj.http.x-url ~ ^/news/'
        tercet purge --key front-page --wait
        tercet purge --file urls.txt
        grep /news/ urls.txt | tercet purge -
      """)

  @Argument(
    help: ArgumentHelp(
      "An address as a browser shows it, or a path to purge under every host; - reads standard input.",
      valueName: "address"))
  var addresses: [String] = []

  @Option(
    name: .shortAndLong,
    help: ArgumentHelp("Read addresses from a file, one a line; - is standard input.", valueName: "path"))
  var file: [String] = []

  @Flag(help: "Purge each address as one URL, even if it looks like a pattern.")
  var literal = false

  @Option(
    help: ArgumentHelp("Purge all pages that match a ban expression (man vcl).", valueName: "expression"))
  var ban: [String] = []

  @Option(help: ArgumentHelp("Purge all pages with this tag (xkey, X-Ids-Involved).", valueName: "key"))
  var key: [String] = []

  @Option(help: ArgumentHelp("Read keys from a file, one a line; - is standard input.", valueName: "path"))
  var keyFile: [String] = []

  @Option(
    help: ArgumentHelp(
      "Like --key, but a page is served during its grace period while it is fetched again.", valueName: "key")
  )
  var softKey: [String] = []

  @OptionGroup var waiting: PurgeWaiting
  @OptionGroup var cluster: ClusterOptions

  /// The files with addresses.
  private var addressFiles: [String] { file + Self.unpacked(addresses).filter { $0 == "-" } }

  func validate() throws {
    guard ![addresses, file, ban, key, keyFile, softKey].allSatisfy(\.isEmpty) else {
      throw ValidationError(
        "name an address, a --file, a --ban or a --key; - reads addresses from standard input")
    }
    guard (addressFiles + keyFile).count(where: { $0 == "-" }) <= 1 else {
      throw ValidationError("standard input can be read only once; name - once")
    }
    _ = try namedPurges()
  }

  /// The purges that the command line itself names.
  private func namedPurges() throws -> [Purge] {
    var named = try purges(of: Self.unpacked(addresses).filter { $0 != "-" })
    named += Self.unpacked(ban).map { .ban(expression: $0) }
    named += Self.unpacked(key).map { .key(name: $0, soft: false) }
    named += Self.unpacked(softKey).map { .key(name: $0, soft: true) }
    if let diagnostic = named.lazy.compactMap(\.diagnostic).first {
      throw ValidationError(diagnostic.escapingControls)
    }
    return named
  }

  private func purges(of addresses: [String]) throws -> [Purge] {
    if !literal, ["/etc", "/tmp", "/usr"].allSatisfy(addresses.contains) {
      throw ValidationError(
        "the shell has replaced /* with this machine's directories; to remove all pages, use `tercet cache flush` "
          + "or the ban 'obj.http.x-url ~ ^/'")
    }
    var purges: [Purge] = []
    for address in addresses {
      do throws(BrowserAddress.Refusal) {
        purges += try BrowserAddress(address, isLiteral: literal).purges
      } catch {
        let isFile = error.reason == .notAnAddress && FileManager.default.fileExists(atPath: address)
        throw ValidationError(
          error.commandMessage + (isFile ? "; to read that file, pass it with --file" : ""))
      }
    }
    return purges
  }

  func run(with client: OperatorClient) async throws {
    var purges = try namedPurges()
    for path in addressFiles { purges += try PurgeFile(path: path).addresses(areLiteral: literal) }
    for path in keyFile { purges += try PurgeFile(path: path).keys() }
    try await waiting.purge(purges, with: client, cluster)
  }

  /// The purges without repeats, in parts that each fit into an intent.
  static func parts(of purges: [Purge]) -> [[Purge]] {
    // Half of what a log entry may take.
    let maximumBytes = 1 << 20
    var known = Set<Purge>()
    var parts: [[Purge]] = [[]]
    var bytes = 0
    for purge in purges where known.insert(purge).inserted {
      if parts[parts.count - 1].count == State.maximumPurges || bytes + purge.byteCount > maximumBytes {
        parts.append([])
        bytes = 0
      }
      parts[parts.count - 1].append(purge)
      bytes += purge.byteCount
    }
    return parts
  }
}

extension BrowserAddress.Refusal {
  /// The description, with the options that are its remedy.
  var commandMessage: String {
    let option = if case .pattern = reason { " with --ban" } else { "" }
    return description + option + (allowsLiteral ? ". If it is one URL, pass --literal" : "")
  }
}
