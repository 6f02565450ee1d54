internal import Cluster
internal import Glibc
internal import Logging

// No step undoes an operator's change silently. It saves what it overwrites, and reports that.

extension DatabaseDirectory {
  /// Operators' files that the manager has overwritten or removed.
  package var undone: String { path + "/undone" }
  /// The `pg_hba.conf` that the manager last wrote, for the guard.
  var writtenRules: String { path + "/access-rules" }
  /// The edited `pg_hba.conf` that the guard has replaced, until the manager has reported that.
  var rulesReplacedByGuard: String { path + "/access-rules-replaced" }

  /// Returns the path of the copy. Equal content gets the same path, so repeated changes fill no disk.
  func save(undone bytes: [UInt8], of name: String) throws -> String {
    let copy = "\(undone)/\(name)-\(checksum(of: bytes))"
    try Directory.make(undone, mode: 0o700, owner: nil)
    try DurableFile.write(bytes, to: copy, mode: 0o600, owner: nil)
    return copy
  }
}

extension Steps {
  /// Logs that an operator's change was undone, and shows it in the status for a while.
  nonisolated func report(correction: String) {
    logger.warning("database \(database): \(correction)")
    settingsRecord.add(correction: "Tercet " + correction)
  }

  /// A clause that names the saved copy. A full disk must not keep the step from going on.
  func saving(_ bytes: [UInt8]?, of name: String) -> String {
    guard let bytes, !bytes.isEmpty else { return "" }
    do {
      return " (saved as \(printable(try directory.save(undone: bytes, of: name))))"
    } catch {
      return " (not saved: \(printable("\(error)")))"
    }
  }

  /// Call before the manager's files in the live data are overwritten or given up.
  ///
  /// - Parameter next: their new text, if it is known.
  func reportEdits(of names: [String] = WrittenSettings.fileNames, before next: [String: String] = [:]) {
    if FileState(directory.rulesReplacedByGuard) != nil {
      report(edit: try? DurableFile.read(directory.rulesReplacedByGuard), of: AccessRules.hostFile)
      unlink(directory.rulesReplacedByGuard)
    }
    guard !directory.isEmpty else { return }
    // A stopped server's data may have been exchanged since.
    let written = ServerProcess.running(in: directory.data) == nil ? nil : settingsRecord.current.written
    for name in names {
      let bytes = try? DurableFile.read(directory.data + "/" + name)
      let text = bytes.map { String(decoding: $0, as: UTF8.self) }
      guard text != next[name] || text == nil,
        directory.isEdited(name) || written.map({ $0.files[name] != text }) == true
          || name != "tercet.conf" && Self.hasAddedLines(text ?? "", beside: next[name])
      else { continue }
      report(edit: bytes, of: name)
    }
  }

  /// Whether a file without a seal has a line that no release has written.
  private static func hasAddedLines(_ text: String, beside next: String?) -> Bool {
    guard Seal.isOfEarlierRelease(text), let known = next?.split(separator: "\n") else { return false }
    return text.split(separator: "\n").contains { !known.contains($0) && !$0.contains("tercet") }
  }

  private func report(edit bytes: [UInt8]?, of name: String) {
    let key = AccessRules.fileNames.contains(name) ? "clients" : "parameters"
    report(
      correction: "undid changes to \(name)\(saving(bytes, of: name)); set `\(key)` in the stack file instead"
    )
  }

  /// Edited rules may lock out the manager itself, so they are restored before a step connects.
  func restoreAccessRules(_ action: DatabaseAction, owner: Owner?) throws {
    let edited = AccessRules.fileNames.filter(directory.isEdited)
    guard !edited.isEmpty, let server = ServerProcess.running(in: directory.data) else { return }
    let files = try settingsRecord.current.written?.files ?? accessRules(action).files()
    reportEdits(of: edited)
    if FileState(directory.data + "/" + FenceFile.name) == nil {
      try FenceFile.reset(in: directory.data, owner: owner)
    }
    for (name, text) in files where edited.contains(name) {
      try DurableFile.write(text, to: directory.data + "/" + name, mode: 0o600, owner: owner)
    }
    reload(server)
  }

  /// Call before `DatabaseDirectory.make` resets them.
  func reportChangedPermissions(owner: Owner?) {
    guard !directory.isEmpty else { return }
    for part in directory.parts(owner: owner) {
      var status = stat()
      guard stat(part.path, &status) == 0 else { continue }
      let isOwn = part.owner.map { $0 == Owner(user: status.st_uid, group: status.st_gid) } ?? true
      if status.st_mode & 0o777 != part.mode || !isOwn {
        report(correction: "reset the owner and the mode (\(String(part.mode, radix: 8))) of \(part.path)")
      }
    }
  }

  /// Reports what an operator had in the live data, and its replacement lacks.
  func reportLosses(of earlier: LocalFiles, in data: String) {
    let overrides = WrittenSettings.overrides(
      in: DurableFile.text(data + "/" + WrittenSettings.overridesFile) ?? "")
    let lost = WrittenSettings.overrides(in: String(decoding: earlier.overrides, as: UTF8.self))
      .filter { !overrides.contains($0) }.map(\.name)
    if !lost.isEmpty {
      report(
        correction:
          "replaced this server's data, and with it its ALTER SYSTEM setting of \(printable(lost.joined(separator: ", ")))"
          + "\(saving(earlier.overrides, of: WrittenSettings.overridesFile)); set `parameters` in the stack file instead"
      )
    }
    let present = LocalFiles(in: data)
    let files = earlier.entries.filter { present.entries[$0.key] != $0.value }.sorted { $0.key < $1.key }
    guard !files.isEmpty else { return }
    let names = files.map { name, entry in
      guard case .file(let bytes) = entry else { return printable(name) }
      return printable(name) + saving(bytes, of: name)
    }
    report(
      correction:
        "replaced this server's data, and with it \(names.prefix(10).joined(separator: ", ")); keep your own files and "
        + "links outside the data directory")
  }
}
