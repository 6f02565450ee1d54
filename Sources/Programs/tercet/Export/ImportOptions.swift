import APIClient
import APIDocuments
import ArgumentParser
import Cluster
import ClusterAuthority
import Foundation

/// An export, and what its file or its repository says about it.
struct OpenedExport {
  var content: ClusterExport
  var cluster: String?
  var createdMilliseconds: Int64?
  /// The export's name in a repository.
  var label: String?
  /// The operator has named the export, and so does not want the newest state.
  var isChosen = false
}

/// The options of the commands that read an export.
struct ImportOptions: ParsableArguments {
  @Option(help: ArgumentHelp("The authority of the cluster that was exported.", valueName: "directory"))
  var authority: String?
  @OptionGroup var passphrase: PassphraseOption
  @Option(
    name: .customLong("stack"), help: ArgumentHelp("Only this stack; may be repeated.", valueName: "name"))
  var stacks: [String] = []
  @Option(
    help: ArgumentHelp("Accept a file that this operator sealed, whatever its role.", valueName: "name"))
  var author: String?
  @Flag(help: "Also overwrite stacks, secrets and configs that exist and differ.")
  var replace = false
  @Flag(help: "With --replace, also end the backups and protections that the export's stacks lack.")
  var prune = false

  func validate() throws {
    if prune, !replace { throw ValidationError("--prune needs --replace") }
  }

  func open(_ path: String, _ client: OperatorClient, _ options: ClusterOptions) async throws -> OpenedExport
  {
    guard path != "-" || passphrase.path != "-" else {
      throw CommandFailure(.error, "standard input cannot hold both the export and its passphrase")
    }
    let input = try ExportInput(path)
    if input.needsPassphrase {
      let file = try input.decode(PassphraseExportFile.self)
      return opened(
        try file.open(with: try passphrase.read(confirming: false)), of: file.cluster, at: file.created)
    }
    let file = try input.decode(ExportFile.self)
    guard let authority else {
      throw ValidationError(
        "Only the authority of cluster \(file.cluster) opens this export; name it with --authority.")
    }
    let content = try file.open(with: try Authority.read(from: authority, of: nil))
    var operators: [AccessList.Operator] = []
    if file.isFromOperator, try OperatorHome.find(options.home).read().cluster == file.cluster {
      operators = try await client.access().operators
    }
    if let warning = try file.checkAuthor(trusted: author, operators: operators) {
      StandardError.line("warning: \(warning)")
    }
    return opened(content, of: file.cluster, at: file.created)
  }

  func importer(of export: OpenedExport, _ client: OperatorClient) throws -> ClusterImport {
    var importer = try ClusterImport(export.content, only: stacks, replaces: replace, client: client)
    importer.prunes = prune
    return importer
  }

  private func opened(_ content: ClusterExport, of cluster: String, at created: String) -> OpenedExport {
    let time = (try? Date(created, strategy: .iso8601)).map { Int64($0.timeIntervalSince1970 * 1_000) }
    var export = OpenedExport(content: content, cluster: cluster, createdMilliseconds: time)
    export.content.nameHistories(ofCluster: cluster)
    return export
  }
}

extension ClusterExport {
  /// An export before version 0.3 names only its cluster, which later backups of that cluster record.
  fileprivate mutating func nameHistories(ofCluster cluster: String) {
    let names = stacks.flatMap(\.databases).filter { $0.backup != nil }.map(\.name)
    guard histories == nil, !names.isEmpty else { return }
    let owners = [BackupHistories(BackupOwner(cluster: cluster, stanzas: []))]
    histories = Dictionary(names.map { ($0, owners) }) { first, _ in first }
  }
}
