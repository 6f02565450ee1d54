internal import Cluster
internal import Glibc

// An upgrade's directories hold sockets, so their names are no longer than `run`.
extension DatabaseDirectory {
  static let conversionName = "upg"

  /// The working directory of a conversion, with the new `data` in it.
  var conversion: String { path + "/" + Self.conversionName }
  /// The same for the checks before it.
  var upgradeCheck: String { path + "/chk" }
  /// The logs of the last `pg_upgrade` that has failed.
  var upgradeLog: String { log + "/upgrade" }
  /// Written last, so it marks a complete conversion.
  private var conversionRecord: String { conversion + "/complete" }

  /// The major version of a data directory; nil if there is none.
  static func version(of data: String) -> Int? {
    DurableFile.text(data + "/PG_VERSION").flatMap { Int($0.prefix { $0.isNumber }) }
  }

  func directory(of copy: MaintenanceObservation.Copy) -> String {
    path + "/version-\(copy.version)-\(copy.systemIdentifier)"
  }

  func record(conversion upgrade: UInt64, systemIdentifier: UInt64) throws {
    try DurableFile.write("\(upgrade) \(systemIdentifier)", to: conversionRecord)
  }

  /// The maintenance state as far as the directory shows it.
  var maintenance: MaintenanceObservation {
    var seen = MaintenanceObservation()
    seen.version = Self.version(of: data) ?? 0
    for name in Directory.names(in: path) {
      if name == Self.conversionName { seen.hasConversion = true }
      let parts = name.split(separator: "-")
      if parts.count == 3, parts[0] == "version", let version = Int(parts[1]),
        let identifier = UInt64(parts[2])
      {
        seen.kept.append(.init(version: version, systemIdentifier: identifier))
      }
    }
    guard seen.hasConversion, let version = Self.version(of: conversion + "/data"),
      let numbers = DurableFile.text(conversionRecord)?.split(separator: " ").compactMap({ UInt64($0) }),
      numbers.count == 2
    else { return seen }
    seen.convertedFor = numbers[0]
    seen.converted = .init(version: version, systemIdentifier: numbers[1])
    return seen
  }

  /// Deletes a conversion. Its record goes first, so that a part of it never counts as complete.
  func removeConversion() throws {
    guard Directory.exists(conversion) else { return }
    try DurableFile.remove(conversionRecord)
    try Directory.remove(conversion)
  }

  /// The size of the databases' files, without WAL.
  var dataBytes: UInt64 {
    Directory.names(in: data + "/base").reduce(0) { sum, database in
      Directory.names(in: data + "/base/" + database).reduce(sum) { sum, file in
        var status = stat()
        return stat("\(data)/base/\(database)/\(file)", &status) == 0 ? sum + UInt64(status.st_size) : sum
      }
    }
  }
}
