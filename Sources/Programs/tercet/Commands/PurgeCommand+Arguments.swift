import ArgumentParser

// ArgumentParser searches all arguments for each one that it takes, so the 10,000 URLs of an `xargs` would cost it half a
// minute. It gets each list as one word instead, joined by NUL, which no argument can contain.
extension PurgeCommand {
  private static let listOptions = ["--ban", "--key", "--soft-key"]

  /// A command line of `purge` with its lists packed; any other command line as it is.
  static func packingLists(in arguments: [String]) -> [String] {
    guard arguments.first == configuration.commandName else { return arguments }
    func isOption(_ word: String) -> Bool { word.hasPrefix("-") && word != "-" }
    var kept = [arguments[0]]
    var addresses: [String] = []
    var lists: [String: [String]] = [:]
    var rest = arguments.dropFirst()
    while let word = rest.popFirst() {
      if word == "--" {
        addresses += rest
        break
      }
      guard isOption(word) else {
        addresses.append(word)
        continue
      }
      let parts = word.split(separator: "=", maxSplits: 1).map(String.init)
      if parts.count == 2, listOptions.contains(parts[0]) {
        lists[parts[0], default: []].append(parts[1])
      } else if let value = rest.first, !isOption(value), !word.contains("=") {
        rest.removeFirst()
        // Only the parser knows whether another option takes the next word.
        if listOptions.contains(word), !value.isEmpty {
          lists[word, default: []].append(value)
        } else {
          kept += [word, value]
        }
      } else {
        kept.append(word)
      }
    }
    for option in listOptions {
      if let values = lists[option] { kept.append("\(option)=" + values.joined(separator: "\0")) }
    }
    return addresses.isEmpty ? kept : kept + ["--", addresses.joined(separator: "\0")]
  }

  static func unpacked(_ words: [String]) -> [String] {
    words.flatMap { $0.utf8.split(separator: 0, omittingEmptySubsequences: false) }
      .map { String(decoding: $0, as: UTF8.self) }
  }
}
