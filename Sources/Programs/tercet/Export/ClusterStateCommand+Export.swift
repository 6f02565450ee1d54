import APIClient
import APIDocuments
import ArgumentParser
import ClusterAuthority
import Foundation

extension ClusterStateCommand {
  struct Export: ClusterCommand {
    static let configuration = CommandConfiguration(
      commandName: "export",
      abstract: "Writes the stacks, secrets, configs and settings to an encrypted file.",
      discussion: """
        With --passphrase-file, that passphrase opens the file. Otherwise only the key of the cluster's authority does, \
        even if TERCET_REPOSITORY_PASSPHRASE is set. \
        The export needs no more than an operator's directory, so it can run unattended. It holds no data of databases \
        or volumes and no images, and lists what no backup brings back either. `tercet doctor` says when it is outdated.

        Example:
          tercet cluster export shop.export --passphrase-file -
        """)

    @Argument(
      help: "The file to write, or - for standard output. An existing file is replaced.", completion: .file())
    var file: String

    @OptionGroup var passphrase: PassphraseOption
    @OptionGroup var cluster: ClusterOptions

    func run(with client: OperatorClient) async throws {
      let directory = OperatorHome.find(cluster.home)
      let home = try directory.read()
      let key = passphrase.path == nil ? nil : try passphrase.read(confirming: true)
      let export = try await client.export(sealed: key == nil)
      let text: String
      if let key {
        text = JSON.text(try PassphraseExportFile(export, of: home.cluster, passphrase: key))
      } else if let sealed = export.sealed {
        text = JSON.text(try ExportFile(sealed: sealed, of: home.cluster))
      } else {
        throw CommandFailure(.error, "these managers cannot seal an export; add --passphrase-file")
      }
      if file == "-" {
        for omission in export.omissions ?? [] { StandardError.line("tercet: not recoverable: \(omission)") }
        Terminal.standardOutput.line(text)
      } else {
        try SecretFile.write(text + "\n", to: file, overwriting: true)
        let summary = ExportSummary(export)
        cluster.show(
          summary, or: "exported \(summary.text) to \(file)" + summary.historyLines + summary.omissionLines)
      }
      if let receipt = export.receipt, await !client.send(receipt) {
        StandardError.line(
          "tercet: warning: no manager has noted this export, so `tercet doctor` does not know it")
      }
      if key == nil, !Self.hasAuthority(of: home.cluster, near: directory) {
        StandardError.line(
          "tercet: warning: only the cluster's `authority` directory opens this export. A new cluster leaves that on "
            + "its first machine, in /etc/tercet. Unless you have a copy elsewhere, export again with --passphrase-file"
        )
      }
    }

    /// Looks where `bootstrap` and `machine remove` put it. A copy on a node would be lost with the cluster.
    private static func hasAuthority(of cluster: String, near home: OperatorHome) -> Bool {
      !FileManager.default.fileExists(atPath: "\(home.path)/../tercetd.yaml")
        && ["../authority", "authority-\(cluster)"].contains {
          (try? Authority.read(from: "\(home.path)/\($0)", of: cluster)) != nil
        }
    }
  }
}
