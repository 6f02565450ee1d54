internal import Support

/// The format of the files that tercetd and a keeper share: a key, a space and a value on each line. A keeper outlives
/// upgrades, so a key never changes its meaning, and unknown keys are ignored.
struct KeyedLines {
  private var values: [String: String] = [:]

  init() {}

  /// The lines are empty if the file cannot be read.
  init(file: String) {
    for line in (bytes(ofFile: file) ?? []).split(separator: UInt8(ascii: "\n")) {
      let key = line.prefix { $0 != UInt8(ascii: " ") }
      values[String(decoding: key, as: UTF8.self)] = String(
        decoding: line.dropFirst(key.count + 1), as: UTF8.self)
    }
  }

  subscript(key: String) -> String? {
    get { values[key] }
    set { values[key] = newValue }
  }

  /// Only root can read the file. A line break in a value becomes a space.
  func write(to file: String, replacing: Bool = true) throws(AtomicFile.Failure) {
    let newline = UInt8(ascii: "\n")
    let lines = values.sorted { $0.key < $1.key }.flatMap { key, value in
      "\(key) \(value)".utf8.map { $0 == newline ? UInt8(ascii: " ") : $0 } + [newline]
    }
    try AtomicFile(file, draft: .perProcess).write(lines, mode: 0o600, replacing: replacing)
  }
}
