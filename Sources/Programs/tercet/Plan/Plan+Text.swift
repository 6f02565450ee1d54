import APIDocuments
import Cluster

extension Plan {
  /// The plan as text for people, with one line for each key that changes.
  ///
  /// - Parameter showsDefaults: whether a new resource also lists the keys that have their default value. A change
  ///   back to a default is always shown.
  func text(_ terminal: Terminal, showsDefaults: Bool = false) -> String {
    let forecast = placement?.text(terminal) ?? ""
    guard !changes.isEmpty else {
      return "Stack \(stack) is as the file says.\n" + backupNote
        + (placement?.isUneventful == false ? forecast : "")
    }
    let summary =
      "Stack \(stack): \(count(.add)) to add, \(count(.change)) to change, \(count(.remove)) to remove\n"
    return summary + changes.map { "\n" + $0.text(terminal, showsDefaults: showsDefaults) }.joined()
      + endingBackupsNote + backupNote + forecast
  }

  private var endingBackupsNote: String {
    guard let endingBackups else { return "" }
    return "\nBackups that would end: \(endingBackups.joined(separator: ", "))\n".escapingControls(keeping: [
      "\n"
    ])
      + "  A deploy refuses that without --prune.\n"
  }

  private var backupNote: String {
    guard let withoutBackup else { return "" }
    let shared = (placement?.sharedVolumes ?? []).filter { withoutBackup.contains($0.source) }
    var remedies = shared.map { "  Give database \($0.database), which stores \($0.source), a `backup`.\n" }
    if shared.count < withoutBackup.count {
      remedies.append(
        "  Give each \(shared.isEmpty ? "" : "other ")volume `x-backup`, or `x-disposable: true`.\n"
          + "  A volume with `x-shared` is backed up with its database.\n")
    }
    return "\nWithout a backup: \(withoutBackup.joined(separator: ", "))\n".escapingControls(keeping: ["\n"])
      + remedies.joined()
  }
}

extension Plan.Change {
  fileprivate func text(_ terminal: Terminal, showsDefaults: Bool) -> String {
    let keys = self.keys.filter { showsDefaults || action != .add || !$0.isDefault }
    let head = terminal.paint("\(action.sign) \(kind.rawValue) \(name)", action.colour) + "\n"
    let width = keys.map(\.key.count).max() ?? 0
    var note = effect.map { "    (\($0))\n" } ?? ""
    if let downtime { note += "    " + terminal.paint("downtime", .red) + ": \(downtime)\n" }
    return head + keys.map { $0.text(width: width, isNew: action == .add, terminal) }.joined() + note
      + (diff ?? []).map { "    " + Self.painted($0, terminal) + "\n" }.joined()
  }

  /// A diff's line, whose tabs stay.
  private static func painted(_ line: String, _ terminal: Terminal) -> String {
    let sign = line.unicodeScalars.first
    let colour: Terminal.Colour? = sign == "+" ? .green : sign == "-" ? .red : nil
    return line.split(separator: "\t", omittingEmptySubsequences: false).map { part in
      colour.map { terminal.paint(String(part), $0) } ?? String(part).escapingControls
    }.joined(separator: "\t")
  }
}

extension Plan.KeyChange {
  fileprivate func text(width: Int, isNew: Bool, _ terminal: Terminal) -> String {
    let padding = String(repeating: " ", count: width - key.count)
    let values =
      switch (old, new) {
      case (let old?, let new?) where old == new: "\(new), changed"
      case (let old?, let new?): "\(old) → \(new)"
      case (let old?, nil): old
      case (nil, let new?): new
      case (nil, nil): ""
      }
    let sign = isNew ? " " : action.sign
    return "  " + terminal.paint(sign, action.colour)
      + " \(key): \(padding)\(values)".escapingControls(keeping: ["\n", "\t"])
      + (isDefault ? " (default)" : "") + "\n"
  }
}

extension Plan.Action {
  fileprivate var sign: String {
    switch self {
    case .add: "+"
    case .change: "~"
    case .remove: "-"
    case .keep: "="
    }
  }

  fileprivate var colour: Terminal.Colour {
    switch self {
    case .add: .green
    case .change, .keep: .yellow
    case .remove: .red
    }
  }
}
