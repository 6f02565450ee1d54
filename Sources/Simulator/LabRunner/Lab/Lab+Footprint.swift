import Foundation

extension Lab {
  /// Leaves out what cannot be read, such as the memory of a manager that does not run.
  func footprint() -> Footprint {
    var footprint: Footprint = [:]
    for zone in Zone.allCases {
      func set(_ resource: Growth.Resource, _ value: Int?) {
        footprint[Growth.Item(resource: resource, zone: zone)] = value
      }
      // The manager's own children have its name until they have started their programs.
      if let manager = processes(named: "tercetd", in: zone).first {
        set(.memory, Self.status("VmRSS", of: manager).flatMap { Int($0) }.map { $0 << 10 })
        set(.openFiles, (try? FileManager.default.contentsOfDirectory(atPath: manager + "/fd"))?.count)
      }
      set(.managerDirectory, Self.managerBytes(in: layout.path(zone, "tercet")))
      guard zone.hasData else { continue }
      // Beside the master and the current worker.
      let proxies = processes(named: "haproxy", in: zone).count
      set(.oldWorkers, proxies >= 2 ? proxies - 2 : nil)
      set(.databaseDirectory, Self.databaseBytes(in: layout.path(zone, "postgres")))
    }
    return footprint
  }

  /// The manager's age, in seconds. A restart hides what a manager had leaked until then.
  func managerAge(in zone: Zone) -> Int? {
    let age = try? run("exec", zone.rawValue, "ps", "-o", "etimes=", "-C", "tercetd")
    return age?.split(whereSeparator: \.isWhitespace).compactMap { Int($0) }.max()
  }

  /// The manager's bytes, without the Raft log, ended tasks and failed requests, which grow up to limits of
  /// their own.
  static func managerBytes(in directory: String) -> Int? {
    bytes(in: directory) { path in
      ["raft.sqlite", "tasks-", "requests-", "slow-requests-"].contains { path[0].hasPrefix($0) }
    }
  }

  /// Postgres sizes these itself, by the clients' work and by the last copy.
  private static let ownedByPostgres = [
    "base", "global", "pg_wal", "pg_xact", "pg_subtrans", "pg_multixact", "pg_stat", "pg_stat_tmp",
    "backup_manifest", "backup_label.old",
  ]

  /// The databases' bytes, without each server's log and `ownedByPostgres`, and without the one `kept-`
  /// directory that a database may have.
  static func databaseBytes(in directory: String) -> Int? {
    let leftOut = names(in: directory).flatMap { database in
      let kept = names(in: "\(directory)/\(database)").filter { $0.hasPrefix("kept-") }.sorted().suffix(1)
      let paths = ["log"] + ownedByPostgres.map { "data/\($0)" } + kept
      return paths.map { "\(database)/\($0)".split(separator: "/") }
    }
    return bytes(in: directory) { path in leftOut.contains { path.starts(with: $0) } }
  }

  /// Their directories in the zone's `/proc`, in the order of their ids.
  private func processes(named name: String, in zone: Zone) -> [String] {
    guard let first = firstProcess(of: zone.rawValue) else { return [] }
    let root = "/proc/\(first)/root/proc"
    return Self.names(in: root).compactMap { Int($0) }.sorted().map { "\(root)/\($0)" }
      .filter { Self.status("Name", of: $0) == name }
  }

  private static func status(_ key: String, of process: String) -> String? {
    let text = (try? String(contentsOfFile: process + "/status", encoding: .utf8)) ?? ""
    let line = text.split(separator: "\n").first { $0.hasPrefix(key + ":") }
    return line?.split(whereSeparator: \.isWhitespace).dropFirst().first.map(String.init)
  }

  static func names(in directory: String) -> [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
  }

  private static func bytes(in directory: String, without isLeftOut: ([Substring]) -> Bool) -> Int? {
    guard let paths = FileManager.default.enumerator(atPath: directory) else { return nil }
    var bytes = 0
    for case let path as String in paths where !isLeftOut(path.split(separator: "/")) {
      var file = stat()
      if lstat("\(directory)/\(path)", &file) == 0, file.st_mode & S_IFMT == S_IFREG { bytes += file.st_size }
    }
    return bytes
  }
}
