package import Cluster

extension BackupSettings {
  /// A repository as an operator names it, in a stack file or in a command's options.
  package struct Location {
    package var repository: String
    package var endpoint: String?
    package var region: String?
    package var usesPathStyle: Bool?
    package var authorityFile: String?

    package init(repository: String) { self.repository = repository }
  }

  package struct Mistake: Error {
    /// As in a stack file.
    package let key: String
    package let message: String
    package var remedy: String?
  }

  /// Checks a location, and fills in the defaults. The credentials are left empty.
  package init(_ location: Location, schedule: Schedule, isForDatabase: Bool) throws(Mistake) {
    var path = location.repository
    while path.hasSuffix("/") { path.removeLast() }
    if let reason = Self.diagnostic(aboutRepository: path) {
      throw Mistake(key: "repository", message: reason)
    }
    self.init(repository: path, schedule: schedule)
    guard let bucket else { return }
    guard let host = location.endpoint?.trimmingPrefix("https://").split(separator: "/") else {
      throw Mistake(key: "endpoint", message: "an S3 repository needs `endpoint`")
    }
    guard host.count == 1 else {
      throw Mistake(
        key: "endpoint", message: "the endpoint is not a host name",
        remedy: "write HOST or HOST:PORT; pgBackRest needs HTTPS")
    }
    guard location.authorityFile?.hasPrefix("/") != false else {
      throw Mistake(key: "ca_file", message: "the path is not absolute", remedy: "name a file on the nodes")
    }
    endpoint = String(host[0])
    region = location.region ?? Self.region(of: endpoint)
    authorityFile = location.authorityFile ?? ""
    // No version of pgBackRest puts such a name into the host name, where no wildcard certificate would match it.
    let needsPathStyle = isForDatabase && bucket.name.contains(".")
    usesPathStyle = location.usesPathStyle ?? needsPathStyle
    guard usesPathStyle || !needsPathStyle else {
      throw Mistake(
        key: "path_style", message: "pgBackRest takes a bucket name with dots only in the path",
        remedy: "remove this key, or use a bucket without dots")
    }
  }

  /// Amazon's regional endpoints refuse a signature for another region.
  private static func region(of endpoint: String) -> String {
    let amazon = #/(?:\.|^s3-)([a-z]{2}(?:-[a-z]+)+-[0-9]+)(?:\.vpce)?\.amazonaws\.com(?:\.cn)?(?::[0-9]+)?$/#
    return endpoint.lowercased().firstMatch(of: amazon).map { String($0.1) } ?? "us-east-1"
  }
}
