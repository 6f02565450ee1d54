/// The parts of the tar format that Docker's image archives use. See "ustar Interchange Format" in POSIX's `pax`.
package enum Tar {
  package struct Malformed: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
  }

  static let blockSize = 512

  /// Ends an archive.
  package static let trailer = [UInt8](repeating: 0, count: 2 * blockSize)

  /// The places of a header's fields.
  enum Field {
    static let name = 0..<100
    static let mode = 100..<108
    static let size = 124..<136
    static let checksum = 148..<156
    static let type = 156
    static let linkTarget = 157..<257
    static let magic = 257..<265
  }

  /// The header of a regular file.
  package static func header(_ name: String, size: Int64) -> [UInt8] {
    var block = [UInt8](repeating: 0, count: blockSize)
    func set(_ field: Range<Int>, _ bytes: some Collection<UInt8>) {
      precondition(bytes.count <= field.count, "the value fits its field")
      block.replaceSubrange(field.prefix(bytes.count), with: bytes)
    }
    set(Field.name, name.utf8)
    set(Field.mode, "644".utf8)
    // GNU's binary form, because octal digits end at 8 GiB.
    set(Field.size, [0x80, 0, 0, 0] + withUnsafeBytes(of: size.bigEndian) { Array($0) })
    set(Field.magic, "ustar  ".utf8)
    block[Field.type] = UInt8(ascii: "0")
    set(Field.checksum, String(checksum(of: block), radix: 8).utf8)
    return block
  }

  /// Follows a file's content.
  package static func padding(after size: Int64) -> [UInt8] {
    [UInt8](repeating: 0, count: (blockSize - Int(size % Int64(blockSize))) % blockSize)
  }

  package static func file(_ name: String, _ content: [UInt8]) -> [UInt8] {
    header(name, size: Int64(content.count)) + content + padding(after: Int64(content.count))
  }

  /// The checksum's own field counts as spaces.
  static func checksum(of header: [UInt8]) -> Int64 {
    header.indices.reduce(0) { $0 + Int64(Field.checksum.contains($1) ? UInt8(ascii: " ") : header[$1]) }
  }
}
