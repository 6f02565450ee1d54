import ArgumentParser
import Cluster
import Foundation
import LogStore
import Manager
import ManagerRuntime
import NIOCore
import NIOPosix
import Raft
import StandardStreams
import Support

/// `tercetd recover`: rewrites a stopped manager's log after a majority of the managers is permanently lost.
struct Recover: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    abstract:
      "Continues the cluster with this manager alone, after a majority of the managers is permanently lost.",
    discussion: """
      Without --accept-lost-entries it only shows where this manager's log ends, and which managers would \
      be excluded. Entries that only the lost managers had are lost permanently, although the cluster had \
      acknowledged them. The recovery is recorded in the history: see `tercet log`.

      The manager must be stopped, its log intact, and none of the others reachable. Its configuration is named as for \
      tercetd itself.

      Example:
        tercetd recover --configuration /etc/tercet/tercetd.yaml

      Exit codes: 0 done, 1 refused, 64 usage, 78 the configuration is wrong.
      """)

  /// Its option `--configuration` is accepted before and after `recover`.
  @ParentCommand var daemon: Daemon

  @Option(
    help: ArgumentHelp(
      "Recover, and accept that entries may be lost. The value is the cluster's name, as the preview shows it.",
      valueName: "cluster"))
  var acceptLostEntries: String?

  @Option(
    name: .customLong("operator"), help: ArgumentHelp("Your name, for the history.", valueName: "name")
  )
  var operatorName: String?

  @Option(help: ArgumentHelp("The reason, for the history.", valueName: "text"))
  var reason: String?

  func validate() throws {
    guard acceptLostEntries != nil else { return }
    guard let operatorName, isValidName(operatorName), let reason, !reason.isEmpty else {
      throw ValidationError(
        "give your name with --operator and the reason with --reason; the history records both")
    }
  }

  @concurrent
  func run() async throws {
    let file = daemon.configurationFile
    let configuration = try DaemonConfiguration.read(file: file)
    guard !configuration.isWorker else {
      throw DaemonFailure("a worker has no log; run this on a manager")
    }
    let log: StoppedLog
    do {
      log = try StoppedLog(
        directory: configuration.dataDirectory,
        identity: StoreIdentity(cluster: configuration.cluster, node: configuration.id),
        key: try StorageKey(configuration.credentials))
    } catch {
      throw DaemonFailure(LogStoreCheck(configuration: configuration).explain(error))
    }
    let lost = LostMajority(node: configuration.id, restored: log.restored)
    let excluded = ExcludedManagers(lost, configuration)
    // Validate before the preview, so that the operator does not choose a log that cannot be recovered.
    let recovered = try lost.recovered(
      by: "operator/\(operatorName ?? "")", because: reason ?? "",
      wallClockMilliseconds: Int64(Date().timeIntervalSince1970 * 1_000))
    guard !excluded.members.isEmpty else {
      throw DaemonFailure("\(configuration.name) is the only manager: start it")
    }
    try await excluded.checkUnreachable()
    let voters = log.restored.membership.voters
    if voters.count == 1, let place = lost.others.firstIndex(of: voters[0]) {
      Daemon.output.line(
        "Switch \(excluded.members[place].name) off first. It is the only voter: if it is merely cut off, it still "
          + "takes writes, and a recovery makes a second cluster.\n")
    }
    guard let acceptLostEntries else {
      Daemon.output.line(Self.preview(lost, excluded, configuration, file: file))
      return
    }
    guard acceptLostEntries == configuration.cluster else {
      throw DaemonFailure("this is a manager of \(configuration.cluster), not of \(acceptLostEntries)")
    }
    try log.extend(to: recovered)
    Daemon.output.line(Self.nextSteps(excluded, configuration))
  }

  private static func preview(
    _ lost: LostMajority, _ excluded: ExcludedManagers, _ configuration: DaemonConfiguration, file: String
  ) -> String {
    let newest = lost.newest.map { index, proposal in
      let seconds = Double(proposal.wallClockMilliseconds) / 1_000
      return
        "\nThe newest intent in it, entry \(index), is of \(Date(timeIntervalSince1970: seconds).ISO8601Format()): "
        + "\(proposal.origin), \(proposal.intent.summary)."
    }
    return """
      Manager \(configuration.name) of cluster \(configuration.cluster): its log ends at entry \(lost.last.index) of \
      term \(lost.last.term).\(newest ?? "")
      Recovery would exclude \(excluded.names). Entries that they acknowledged beyond this log would be lost.

      Nothing was changed. Run this on every remaining manager, and continue with the one whose log ends last: \
      in the highest term, then at the highest entry. Make sure that no other starts again with its old data directory. Then:
        tercetd recover --configuration \(file) --accept-lost-entries \(configuration.cluster) --operator NAME --reason WHY
      """
  }

  private static func nextSteps(_ excluded: ExcludedManagers, _ configuration: DaemonConfiguration) -> String
  {
    let replacing = excluded.members.map {
      "  tercet manager replace \($0.name) --authority DIRECTORY --output DIRECTORY"
    }
    return """
      The cluster continues with \(configuration.name) alone, without \(excluded.names). Now start tercetd here; `tercet log` \
      shows what was done. Move the old data directories of the others away. Then, one after the other:
      \(replacing.joined(separator: "\n"))
      Or use `tercet machine add --replace` for each.
      Until three managers vote, the cluster does not survive the loss of this manager.
      """
  }
}

/// The managers that the recovery excludes, as far as this one knows them.
private struct ExcludedManagers {
  struct Member {
    var name: String
    /// From the log, from memory and from the configuration: any of them may be outdated by a move.
    var records: [ManagerMember]
  }

  let members: [Member]

  init(_ lost: LostMajority, _ configuration: DaemonConfiguration) {
    let known = lost.joined.reversed() + configuration.rememberedManagers + configuration.managers
    probeDuration = configuration.lostAfter + .seconds(4)
    members = lost.others.map { id in
      let records = known.filter { $0.node == id }
      return Member(name: records.first?.name ?? "\(id.rawValue)", records: records)
    }
  }

  var names: String { members.map(\.name).joined(separator: " and ") }

  /// How long to probe. A manager that keeps failing, as on a full disk, restarts every few seconds and
  /// listens only briefly.
  private let probeDuration: Swift.Duration

  /// - Throws: if one of them answers, because then it is not lost.
  func checkUnreachable() async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      for member in Set(members.flatMap(\.records)) {
        group.addTask { [probeDuration] in try await member.checkUnreachable(for: probeDuration) }
      }
      try await group.waitForAll()
    }
  }
}

extension ManagerMember {
  fileprivate func checkUnreachable(for probeDuration: Swift.Duration) async throws {
    let port = peersPort
    let answers = try await waitUntil(every: .milliseconds(200), within: probeDuration) {
      let client = ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(.seconds(2))
      guard let channel = try? await client.connect(host: address, port: port).get() else { return false }
      try? await channel.close()
      return true
    }
    guard answers else { return }
    throw DaemonFailure(
      "\(name) answers at \(address) port \(port), so it is not lost: with it there may be "
        + "a majority. To exclude it anyway, stop it first")
  }
}
