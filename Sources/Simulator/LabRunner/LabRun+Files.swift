import APIDocuments
import Cluster
import Foundation
import Simulation
import Synchronization

// MARK: The files in volumes

extension LabRun {
  /// Above the numbers of all rows.
  private static let firstFile = 1 << 40

  /// Adds to the history the files that `deploy/lab.d/probe/run` has written and read, and those that the volumes'
  /// nodes have now.
  ///
  /// - Parameter isAtRest: whether no move or restore runs, so that the volumes can be read.
  func collectFiles(isAtRest: Bool) -> [Finding] {
    guard let shop = workload as? ShopWorkload, !shop.volumeGroups.isEmpty else { return [] }
    if let status = goals.currentStatus() { observer.nameRuns(in: status) }
    let log = observer.read { $0.log }
    let directories = isAtRest ? directories(log) : []
    var listings: [(read: DataChecks.Read, names: [String])] = (directories ?? []).map { store, paths in
      let began = observer.now
      let names = paths.flatMap(Self.intactFiles)
      return (.init(store: store, reader: "its node", time: began...observer.now, items: []), names)
    }
    func placement(of task: String) -> Double {
      log.time(of: TaskID(UInt64(task.split(separator: ".").last ?? "", radix: 36) ?? 0).placedAt)
    }
    var numbers: [String: Int] = [:]
    var writes: [DataChecks.Write] = []
    for words in lines(in: "files") where words.count == 5 {
      guard let began = Double(words[0]), let ended = Double(words[1]) else { continue }
      let number = Self.firstFile + writes.count
      numbers[words[4]] = number
      writes.append(
        .init(
          store: words[2], items: number...number, session: placement(of: words[3]), sent: began - origin,
          acknowledged: ended - origin + ClientHistory.clockStep))
    }
    for file in Lab.names(in: lab.layout.shared + "/reads") {
      let words = Array(lines(in: "reads/" + file).joined())
      // A container may be killed while it reads.
      guard words.count >= 4, words.last == "end", let ended = Double(words[words.count - 2]) else {
        continue
      }
      let time =
        placement(of: words[1])...max(placement(of: words[1]), ended - origin + ClientHistory.clockStep)
      listings.append((.init(store: words[0], reader: "task \(words[1])", time: time, items: []), words))
    }
    let reads = listings.map { read, names in
      var read = read
      read.items = IndexSet(names.compactMap { numbers[$0] })
      return read
    }
    clients.history.withLock { history in
      history.files = writes
      history.volumeGroups = shop.volumeGroups
      history.reads += reads
    }
    return directories == nil ? [Finding(.convergence, "no manager lists the volumes")] : []
  }

  /// By store: each volume on its node, and the directories that were restored beside one.
  private func directories(_ log: DataLog) -> [(store: String, paths: [String])]? {
    guard let status = goals.currentStatus(), let leader = status.leader?.name,
      let list = try? JSONDecoder().decode(
        VolumeList.self, from: goals.api.get("/v1/volumes", at: leader).body)
    else { return nil }
    func path(_ zone: Zone, _ store: String) -> String {
      lab.layout.path(zone, "docker/data/volumes/\(store.replacing("/", with: "_"))/_data")
    }
    let awaited = (status.volumes ?? []).filter(\.awaitsRestore).map(\.source)
    let live = list.volumes.filter { !awaited.contains($0.source) }.map { volume in
      let store = volume.source.replacing("_", with: "/")
      return (store, volume.nodes.compactMap(Zone.init).map { path($0, store) })
    }
    let beside = log.runs.filter { $0.kind == .restoreBeside && $0.succeeded != nil }.map { run in
      ("\(run.subject).\(run.other)", Zone.data.map { "\(path($0, run.subject)).\(run.other)" })
    }
    return live + beside
  }

  /// The words of each line of a file that the containers write.
  func lines(in file: String) -> [[String]] {
    let text = (try? String(contentsOfFile: "\(lab.layout.shared)/\(file)", encoding: .utf8)) ?? ""
    return text.split(separator: "\n").map { $0.split(separator: " ").map(String.init) }
  }

  /// A file's content is its name.
  private static func intactFiles(in directory: String) -> [String] {
    Lab.names(in: directory).filter {
      FileManager.default.contents(atPath: "\(directory)/\($0)") == Data("\($0)\n".utf8)
    }
  }
}
