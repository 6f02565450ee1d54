import APIClient
import APIDocuments
import Cluster
import ClusterAuthority
import Foundation
import LogStore
import ManagerRuntime
import Monitoring
import NIOCore

/// Tells the operator of a log store with which the manager cannot start.
struct LogStoreCheck {
  let configuration: DaemonConfiguration

  /// Verifies the store for `--check`. It opens a copy, because opening a store migrates and checkpoints it.
  ///
  /// - Returns: why the store was not checked, unless there is none or its manager runs.
  /// - Throws: `DaemonFailure` if the manager would refuse the store.
  func verify() throws -> String? {
    let directory = configuration.dataDirectory
    let files = FileManager.default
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
      default:
        throw DaemonFailure("the manager cannot start: " + explain(error).replacing(copy, with: directory))
      }
    } catch {
      return "the log store in \(directory) was not checked: \(error.localizedDescription)"
    }
  }

  private var isSoleManager: Bool {
    !configuration.isWorker && configuration.rememberedManagers.map(\.node) == [configuration.id]
  }

  private static let recovery =
    "run `tercet cluster recover` with the cluster's backup or export, which adopts the intact databases and volumes. "
    + "Without either, deploy the stacks again and run `tercet db adopt NAME`. See "
    + "guide/disaster-recovery.md in the manual"

  /// The error with its remedy. The only manager has no cluster that it could join again.
  func explain(_ error: any Error) -> String {
    guard isSoleManager, let loss = (error as? LogStoreError)?.loss else { return "\(error)" }
    let foundsCluster = !configuration.isJoining && configuration.managers.count == 1
    return
      "\(loss). This is the only manager, so there is no other copy of the log. Leave the databases and volumes "
      + "as they are. Check the disk, move \(configuration.dataDirectory)/raft.* away, "
      + (foundsCluster ? "" : "remove `joining` and the other `managers` from tercetd.yaml, ")
      + "and start tercetd, which stops the site's containers. Then \(Self.recovery)"
  }

  /// The warning, or nil unless the only manager is about to begin a log beside the databases of an earlier
  /// one.
  var missingLogWarning: String? {
    let files = FileManager.default
    guard isSoleManager, !files.fileExists(atPath: configuration.dataDirectory + "/raft.sqlite"),
      let directory = configuration.postgres?.dataDirectory,
      let names = try? files.contentsOfDirectory(atPath: directory),
      names.contains(where: { !$0.hasPrefix(".") && files.fileExists(atPath: "\(directory)/\($0)/data") })
    else { return nil }
    return
      "this manager begins an empty log, but \(directory) holds databases. If its log was lost, \(Self.recovery)"
  }

  /// Sends the reason for the manager's end to the other managers, whose status would otherwise show only a lost node.
  /// systemd starts the daemon again, which repeats a notice that did not arrive.
  func announce(_ error: any Error, _ store: CredentialStore) async {
    guard !configuration.isWorker, let notice = Self.notice(of: error) else { return }
    var others = configuration.monitoredNode(store).client
    others.managers.removeAll { $0.name == configuration.name }
    others.connectTimeouts = [.seconds(2)]
    try? await OperatorClient(others).announce(notice)
  }

  /// The notice, or nil for an error that does not concern the log.
  private static func notice(of error: any Error) -> NodeMonitoring.RefusedStore? {
    var notice = NodeMonitoring.RefusedStore(reason: "\(error)")
    if error is RuntimeService.Halt {
      notice.hasHalted = true
      return notice
    }
    guard let refusal = error as? LogStoreError else { return nil }
    switch refusal {
    // Another process is this manager.
    case .inUse: return nil
    case .damaged, .notALog: notice.isDamaged = true
    default: break
    }
    return notice
  }
}

extension LogStoreError {
  /// The finding without a remedy; nil if the log is not lost.
  fileprivate var loss: String? {
    switch self {
    case .damaged(let file, let damage): "\(file) is damaged: \(damage)"
    case .notALog(let file): "\(file) is not a Raft log of Tercet"
    case .wrongKey(let file):
      "\(file) is encrypted with another key than this manager's, and is lost unless you restore the key file that "
        + "`certificates.key` named before, with its certificate"
    default: nil
    }
  }
}
