import Cluster

/// A first line with the checksum of the rest of a configuration file. It shows an edit to any process at any time: also
/// one made while no manager ran, or in data that is about to be replaced.
package enum Seal {
  package static func sealed(_ body: String) -> String { "# Checksum \(checksum(of: body.utf8))\n" + body }

  /// The text without its first line; nil if the seal is missing or broken.
  package static func body(of text: String) -> String? {
    let body = String(decoding: text.utf8.drop { $0 != 10 }.dropFirst(), as: UTF8.self)
    return sealed(body) == text ? body : nil
  }

  /// Releases before 0.3 wrote no seal.
  static func isOfEarlierRelease(_ text: String) -> Bool {
    text.hasPrefix("# Written by tercetd") || text.hasPrefix("# All settings are in the file")
  }
}

extension DatabaseDirectory {
  /// Whether one of the manager's files in the live data is missing or was changed by someone else.
  func isEdited(_ name: String) -> Bool {
    guard let text = DurableFile.text(data + "/" + name) else { return true }
    guard Seal.body(of: text) == nil else { return false }
    // An earlier release writes all of them without a seal, so one file alone has lost its first line.
    let other = DurableFile.text(data + (name == "tercet.conf" ? "/postgresql.conf" : "/tercet.conf"))
    return !Seal.isOfEarlierRelease(text) || other.flatMap(Seal.body) != nil
  }
}

/// FNV-1a in eight hexadecimal digits. It detects changes, not forgeries.
func checksum(of bytes: some Sequence<UInt8>) -> String {
  eightDigits(UInt64(fnv1a(bytes, as: UInt32.self)))
}
