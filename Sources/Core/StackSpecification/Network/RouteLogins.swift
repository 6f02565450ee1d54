/// The content of the secret in `tercet.route.password`: a line `USER:PASSWORD` for each login.
///
/// The hashes of `htpasswd` are refused. HAProxy would compute one for each request, also for a wrong password, on the
/// threads that carry all sites and database connections.
public struct RouteLogins {
  public static let maximumCount = 100
  public static let maximumLineBytes = 255

  private static let hashPrefixes = ["$apr1$", "$1$", "$2a$", "$2b$", "$2y$", "$5$", "$6$", "$y$", "{SHA}"]
  private static let colon = UInt8(ascii: ":")

  /// As Basic authentication sends them (RFC 7617). Empty after an error.
  public private(set) var credentials: [SecretContent] = []
  /// It never quotes the content.
  public private(set) var error: String?

  public init(_ content: SecretContent) {
    guard content.text != nil else {
      error = "must be UTF-8 text"
      return
    }
    let bytes = content.bytes.trimmingPrefix("\u{FEFF}".utf8)
    for (index, whole) in bytes.split(separator: 0x0a, omittingEmptySubsequences: false).enumerated() {
      var line = whole.drop(while: Self.isBlank)
      while line.last.map(Self.isBlank) == true { line.removeLast() }
      guard !line.isEmpty, line.first != UInt8(ascii: "#") else { continue }
      if let fault = Self.fault(of: line) {
        credentials = []
        error = "its line \(index + 1) \(fault)"
        return
      }
      credentials.append(SecretContent(Array(line)))
    }
    if !(1...Self.maximumCount).contains(credentials.count) {
      credentials = []
      error = "must have 1 to \(Self.maximumCount) lines USER:PASSWORD"
    }
  }

  private static func isBlank(_ byte: UInt8) -> Bool { " \t\r".utf8.contains(byte) }

  private static func fault(of line: ArraySlice<UInt8>) -> String? {
    guard line.count <= maximumLineBytes else { return "is longer than \(maximumLineBytes) bytes" }
    guard line.allSatisfy({ $0 >= 0x20 && $0 != 0x7f }) else { return "has a control character" }
    let user = line.prefix { $0 != colon }
    let password = line.drop { $0 != colon }.dropFirst()
    guard let last = user.last, let first = password.first else { return "is not USER:PASSWORD" }
    guard !isBlank(last), !isBlank(first) else { return "has a space beside the colon; write USER:PASSWORD" }
    // A hash that is copied from a stack file has doubled dollar signs.
    let unescaped = Array(password).replacing("$$".utf8, with: "$".utf8)
    let isHash = hashPrefixes.contains { unescaped.starts(with: $0.utf8) }
    return isHash ? "has a hash; write USER:PASSWORD with the password itself" : nil
  }
}
