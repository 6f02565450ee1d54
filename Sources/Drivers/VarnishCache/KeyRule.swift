import Cluster

/// A rule with which a site's own VCL may purge by key.
enum KeyRule: Hashable, Sendable {
  /// The rule reads one of `PurgeHeaders.keyNames`.
  case header(String)
  /// The rule takes the key from the path, as the rule of collective.purgebyid does.
  case purgeByID

  static let soft = KeyRule.header("xkey-softpurge")
  /// A key does not say which header has tagged its pages, so it is sent to each of these rules that the VCL has.
  static let hard = PurgeHeaders.keyNames.map(KeyRule.header).filter { $0 != soft } + [.purgeByID]

  /// The request that gives the rule one key, because not every rule takes a list. Nil if the rule cannot take the key.
  func request(for key: String, host: String) -> PurgeRequest? {
    switch self {
    case .header("x-ids-involved"):
      let header = Setting("x-ids-involved", "#\(key)#")
      return Self.isID(key) ? PurgeRequest(host: host, path: "/", headers: [header]) : nil
    case .header(let name):
      return isPrintable(key) ? PurgeRequest(host: host, path: "/", headers: [Setting(name, key)]) : nil
    case .purgeByID:
      return Self.isID(key) ? PurgeRequest(host: host, path: "/@@purgebyid/\(key)") : nil
    }
  }

  /// The rules for IDs put the key into a regular expression, where other characters have a meaning.
  private static func isID(_ key: String) -> Bool {
    key.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
  }
}
