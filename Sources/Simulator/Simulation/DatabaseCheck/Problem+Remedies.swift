import Cluster

// The checkers read a problem as an operator does.

extension Problem {
  /// The nodes for which its message names `tercet db promote --node NODE --accept-lost-commits`.
  var namedTakeovers: [String] {
    let words = message.summary.split { $0 == " " || $0 == "`" }
    return words.indices.dropLast(2).compactMap {
      words[$0] == "--node" && words[$0 + 2] == "--accept-lost-commits" ? String(words[$0 + 1]) : nil
    }
  }

  /// Whether its message advises a restore of the database in place.
  func advisesRestoring(_ name: String) -> Bool {
    message.summary.contains("`tercet backup restore \(name) --in-place`")
  }

  /// Whether its message advises a deployment that lets the primary go on alone.
  var advisesRelaxing: Bool { message.summary.contains("deploy it with a time for relax_after") }
}
