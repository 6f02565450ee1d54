/// Splits a tar archive into its regular files and symbolic links, from chunks of any size.
struct TarReader {
  enum Event {
    /// `offset` is the place of its content in the archive.
    case file(name: String, offset: Int64, size: Int64)
    case content(ArraySlice<UInt8>)
    case link(name: String, target: String)
  }

  private enum Section {
    case header
    case content(size: Int64)
    /// A pax header, in which Go writes a size of 8 GiB or more.
    case attributes(size: Int64)
    case padding
    case trailer
  }

  private static let maximumAttributeBytes: Int64 = 1 << 16

  private var section = Section.header
  /// The bytes that the section still lacks.
  private var remaining = Int64(Tar.blockSize)
  private var collected: [UInt8] = []
  private var offset: Int64 = 0
  private var nextSize: Int64?

  var isComplete: Bool { if case .trailer = section { true } else { false } }

  mutating func read(_ chunk: [UInt8]) throws(Tar.Malformed) -> [Event] {
    var rest = chunk[...]
    var events = [Event]()
    while !rest.isEmpty, !isComplete {
      let part = rest.prefix(Int(clamping: remaining))
      rest = rest[part.endIndex...]
      remaining -= Int64(part.count)
      offset += Int64(part.count)
      switch section {
      case .header, .attributes: collected += part
      case .content: events.append(.content(part))
      case .padding, .trailer: break
      }
      if remaining == 0, let event = try endSection() { events.append(event) }
    }
    return events
  }

  private mutating func endSection() throws(Tar.Malformed) -> Event? {
    defer { collected = [] }
    switch section {
    case .header: return try beginEntry(collected)
    case .attributes(let size):
      // Each line is `LENGTH KEY=VALUE`.
      let records = Self.text(collected[...]).split(separator: "\n").map { $0.drop { $0 != " " } }
      nextSize = records.last { $0.hasPrefix(" size=") }.flatMap { Int64($0.trimmingPrefix(" size=")) }
      section = .padding
      remaining = Int64(Tar.padding(after: size).count)
    case .content(let size):
      section = .padding
      remaining = Int64(Tar.padding(after: size).count)
    case .padding, .trailer:
      section = .header
      remaining = Int64(Tar.blockSize)
    }
    return nil
  }

  private mutating func beginEntry(_ header: [UInt8]) throws(Tar.Malformed) -> Event? {
    guard header.contains(where: { $0 != 0 }) else {
      section = .trailer
      return nil
    }
    guard Self.number(header[Tar.Field.checksum]) == Tar.checksum(of: header),
      let size = nextSize ?? Self.number(header[Tar.Field.size]), size >= 0
    else { throw Tar.Malformed("it has no tar header at byte \(offset - Int64(Tar.blockSize))") }
    let name = Self.text(header[Tar.Field.name])
    nextSize = nil
    remaining = Int64(Tar.blockSize)
    switch Unicode.Scalar(header[Tar.Field.type]) {
    case "0":
      section = .content(size: size)
      remaining = size
      return .file(name: name, offset: offset, size: size)
    case "x" where size <= Self.maximumAttributeBytes:
      section = .attributes(size: size)
      remaining = size
      return nil
    case "2": return .link(name: name, target: Self.text(header[Tar.Field.linkTarget]))
    case "5": return nil
    default: throw Tar.Malformed("it has an entry that is not a file, a directory or a symbolic link")
    }
  }

  private static func text(_ field: ArraySlice<UInt8>) -> String {
    String(decoding: field.prefix { $0 != 0 }, as: UTF8.self)
  }

  private static func number(_ field: ArraySlice<UInt8>) -> Int64? {
    guard field.starts(with: [0x80, 0, 0, 0]) else {
      return Int64(text(field).filter { $0 != " " }, radix: 8)
    }
    return field.dropFirst(4).reduce(0) { $0 << 8 | Int64($1) }
  }
}
