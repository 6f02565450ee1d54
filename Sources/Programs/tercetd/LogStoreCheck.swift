import APIClient
import APIDocuments
import ClusterAuthority
import Foundation
import LogStore
import ManagerRuntime
import Monitoring
import NIOCore

/// Tells the operator of a log store with which the manager cannot start.
struct LogStoreCheck {
  let configuration: DaemonConfiguration

  /// For `--check`. Opens a copy, because opening a store migrates and checkpoints it.
  ///
  /// - Returns: why the store was not checked, unless there is none or its manager runs.
  /// - Throws: `DaemonFailure` if the manager would refuse the store.
  func verify() throws -> String? {
    let (directory, files) = (configuration.dataDirectory, FileManager.default)
    guard !configuration.isWorker, files.fileExists(atPath: directory) else { return nil }
    let identity = StoreIdentity(cluster: configuration.cluster, node: configuration.id)
    let copy = files.temporaryDirectory.appending(path: "tercet-check-\(UUID())").path
    defer { try? files.removeItem(atPath: copy) }
    do {
      _ = try files.contentsOfDirectory(atPath: directory)
      try files.createDirectory(
        atPath: copy, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
      try StoppedLog.verify(
        directory: directory, copyingTo: copy, identity: identity,
        key: try StorageKey(configuration.credentials))
      return nil
    } catch let error as LogStoreError {
      switch error {
      case .inUse: return nil
      case .unusable, .diskFull: return "the log store was not checked: \(error)"
      default: throw DaemonFailure("the manager cannot start: " + "\(error)".replacing(copy, with: directory))
      }
    } catch {
      return "the log store in \(directory) was not checked: \(error.localizedDescription)"
    }
  }

  /// Sends the reason to the other managers, whose status would otherwise show only a lost node. systemd starts the
  /// daemon again, which repeats a notice that did not arrive.
  func announce(_ error: LogStoreError, _ store: CredentialStore) async {
    var notice = NodeMonitoring.RefusedStore(reason: "\(error)")
    switch error {
    // Another process is this manager.
    case .inUse: return
    case .damaged, .notALog: notice.isDamaged = true
    default: break
    }
    var others = configuration.monitoredNode(store).client
    others.managers.removeAll { $0.name == configuration.name }
    others.connectTimeouts = [.seconds(2)]
    try? await OperatorClient(others).announce(notice)
  }
}
