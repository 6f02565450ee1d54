extension String {
  /// The number of bytes before the first occurrence of a text that is not empty. The standard library's generic search
  /// takes a hundred times as long.
  func byteOffset(of text: String) -> Int? {
    var (whole, part) = (self, text)
    return whole.withUTF8 { whole in
      part.withUTF8 { part in
        whole.indices.first { whole[$0] == part[0] && whole[$0...].starts(with: part) }
      }
    }
  }
}
