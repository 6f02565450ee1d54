import Cluster

extension String {
  /// The text without white space, control characters and invisible marks at its ends. The URL Standard strips those of
  /// ASCII, and the others come with a copy from a document or a chat.
  package var withoutBlankEdges: String {
    func isBlank(_ scalar: Unicode.Scalar) -> Bool {
      switch scalar.value {
      case 0...0x20, 0x200B, 0x200E, 0x200F, 0x202A...0x202E, 0x2060, 0x2066...0x2069, 0xFEFF: true
      default: !scalar.isASCII && scalar.properties.isWhitespace
      }
    }
    var scalars = unicodeScalars.drop(while: isBlank)
    while let last = scalars.last, isBlank(last) { scalars.removeLast() }
    return String(scalars)
  }

  /// The text without its blank edges, and without the quotes or angle brackets that enclose a URL in a mail
  /// or a spreadsheet.
  var withoutPastedEdges: String {
    let text = withoutBlankEdges
    guard let first = text.first, let last = text.dropFirst().last, Self.enclosures[first] == last else {
      return text
    }
    return String(text.dropFirst().dropLast()).withoutBlankEdges
  }

  private static let enclosures: [Character: Character] = [
    "\"": "\"", "'": "'", "<": ">", "`": "`", "“": "”", "‘": "’", "„": "“", "«": "»",
  ]

  /// The URL without its fragment, which browsers do not send (RFC 3986, 3.5).
  var withoutFragment: String {
    utf8.firstIndex(of: UInt8(ascii: "#")).map { String(self[..<$0]) } ?? self
  }

  /// The URL as browsers request it: bytes that a request line cannot hold are percent-encoded.
  package var asRequested: String {
    func isKept(_ byte: UInt8) -> Bool {
      byte > 0x20 && byte < 0x7F && byte != UInt8(ascii: "\"") && byte != UInt8(ascii: "<")
        && byte != UInt8(ascii: ">")
    }
    guard !allBytes(isKept) else { return self }
    return utf8.reduce(into: "") { text, byte in
      if isKept(byte) {
        text.unicodeScalars.append(Unicode.Scalar(byte))
      } else {
        text += (byte < 0x10 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
      }
    }
  }
}

extension Substring {
  /// The host without the scheme's default port. The scheme is `http://` or `https://`.
  package func withoutUsualPort(of scheme: String) -> String {
    let port = scheme == "https://" ? ":443" : ":80"
    return String(hasSuffix(port) ? dropLast(port.count) : self)
  }
}
