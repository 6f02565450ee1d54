import Cluster
import Foundation

/// The `Host` header for the host and port of an address (WHATWG URL Standard, section 3.5).
struct BrowserHost {
  /// The host as a browser requests it: in lower case and Punycode, without a final dot and without the
  /// scheme's default port.
  let requested: String
  /// The host with its final dot, which a browser keeps and many sites drop; nil if it has none.
  let withFinalDot: String?
  /// The host as a client sends it without cleaning it up.
  let written: String

  /// The endings of files that sites commonly serve, and of lists. None is a top-level domain.
  private static let fileEndings = Set(
    """
    asp aspx avif css csv doc docx gif gz htm html ico jpeg jpg js json jsp list log lst mjs mp3 mp4 otf pdf php png ppt \
    pptx rss svg tsv ttf txt wasm webm webmanifest webp woff woff2 xls xlsx xml
    """.split(separator: " "))

  private static let forbidden = Array("#%/:<>?@[\\]^|".utf8)

  /// Returns nil if a browser would refuse the authority, or if it is an IPv4 address in an unusual form.
  ///
  /// - Parameter scheme: nil if the address names none, so that both 80 and 443 count as default ports.
  init?(_ authority: String, scheme: String?) {
    let (text, portText) = Self.split(authority)
    guard let name = Self.name(text) else { return nil }
    var port = ""
    if !portText.isEmpty {
      guard portText.allBytes({ (0x30...0x39).contains($0) }), let number = UInt16(portText) else {
        return nil
      }
      let isDefault = number == 80 && scheme != "https" || number == 443 && scheme != "http"
      port = isDefault ? "" : ":\(number)"
    }
    requested = name + port
    withFinalDot = text.hasSuffix(".") ? name + "." + port : nil
    // Without a scheme, port 80 may also be that of an HTTPS server.
    let writtenPort = scheme == nil && portText == "80" ? ":80" : port
    written =
      (text.allBytes { $0 < 0x80 && $0 != UInt8(ascii: "%") } ? text.lowercased() : name) + writtenPort
  }

  /// Whether the start of an address without a scheme is a host. A single word or a file's name is more likely a path
  /// that lacks its slash.
  static func isLikely(_ authority: String) -> Bool {
    guard let name = name(split(authority).name) else { return false }
    let labels = name.split(separator: ".", omittingEmptySubsequences: false)
    guard labels.count > 1, let ending = labels.last else {
      return name == "localhost" || name.hasPrefix("[")
    }
    return !labels.contains("") && !fileEndings.contains(ending)
  }

  private static func split(_ authority: String) -> (name: String, port: String) {
    guard let colon = authority.utf8.lastIndex(of: UInt8(ascii: ":")), !authority.hasSuffix("]") else {
      return (authority, "")
    }
    return (
      String(authority[..<colon]), String(decoding: authority.utf8[colon...].dropFirst(), as: UTF8.self)
    )
  }

  private static func name(_ text: String) -> String? {
    if text.hasPrefix("["), text.hasSuffix("]") {
      guard let address = IPAddress(String(text.dropFirst().dropLast())), address.isIPv6 else { return nil }
      return "[\(address)]"
    }
    guard let decoded = text.hasByte(UInt8(ascii: "%")) ? text.removingPercentEncoding : text else {
      return nil
    }
    var name = decoded.allBytes { $0 < 0x80 } ? decoded.lowercased() : international(decoded)
    if name.hasSuffix(".") { name.removeLast() }
    guard !name.isEmpty, name.allBytes({ $0 > 0x20 && $0 < 0x7F && !forbidden.contains($0) }) else {
      return nil
    }
    // A browser rewrites `127.1` and `0x7f.0.0.1`, so as written they would purge nothing. Only dotted decimal is taken.
    let ending = name.split(separator: ".").last ?? ""
    let isNumber = ending.hasPrefix("0x") || ending.allSatisfy(\.isNumber)
    return isNumber ? IPAddress(ipv4: name)?.description : name
  }

  /// UTS 46 drops invisible characters, such as a soft hyphen, except for the joiners. It reads `。` as a dot.
  private static func international(_ text: String) -> String {
    let visible = text.unicodeScalars.filter {
      !$0.properties.isDefaultIgnorableCodePoint || $0.properties.isJoinControl
    }
    let dotted = visible.map { $0 == "\u{3002}" || $0 == "\u{ff61}" ? "." : $0 }
    return Punycode.host(String(String.UnicodeScalarView(dotted)), allowsSymbols: true)
  }
}
