extension String {
  /// The URL without its fragment, which browsers do not send (RFC 3986, 3.5).
  package var withoutFragment: String {
    utf8.firstIndex(of: UInt8(ascii: "#")).map { String(self[..<$0]) } ?? self
  }

  /// The URL as browsers request it: bytes that a request line cannot hold are percent-encoded.
  package var asRequested: String {
    utf8.reduce(into: "") { text, byte in
      if byte > 0x20, byte < 0x7F, !"\"<>".utf8.contains(byte) {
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
