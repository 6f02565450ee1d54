import Cluster
import ClusterAuthority

/// Compares the builds that a recovery would run with those that the export records.
struct BuildComparison {
  /// The image would be another one.
  private var differences: [String] = []
  /// The image may be another one.
  private var doubts: [String] = []

  /// - Parameter new: with plain hashes.
  mutating func add(_ new: BuildRecord, deployed: BuildRecord, of service: ServiceName) {
    let new = deployed.key.map { new.keyed(with: $0, by: fingerprint(of:key:)) } ?? new
    differences += Self.differences(from: deployed, to: new).map { "\(service): \($0)" }
    if let doubt = Self.doubt(from: deployed.source, to: new.source) { doubts.append("\(service): \(doubt)") }
  }

  /// - Throws: `CommandFailure` that names all differences, unless they are accepted.
  func warnings(acceptingChanges: Bool) throws -> [String] {
    guard differences.isEmpty || acceptingChanges else {
      throw CommandFailure(
        .error,
        "nothing was changed: --build would not build the images that were deployed\n"
          + differences.map { "  \($0.escapingControls)\n" }.joined()
          + "Check out the deployed commit, and give each stack file of the deploy its own --build, with the same "
          + "variables. To build these images all the same, add --accept-build-changes")
    }
    return (differences + doubts).map(\.escapingControls)
  }

  private static func differences(from old: BuildRecord, to new: BuildRecord) -> [String] {
    var lines: [String] = []
    func compare(_ key: String, deployed: String?, now: String?) {
      guard deployed != now else { return }
      lines.append("the \(key) was \(deployed ?? "the default"), and is now \(now ?? "the default")")
    }
    if let deployed = old.source, let now = new.source {
      compare("commit", deployed: deployed.commit, now: now.commit)
    }
    if let deployed = old.context, let now = new.context { compare("context", deployed: deployed, now: now) }
    compare("dockerfile", deployed: old.dockerfile, now: new.dockerfile)
    compare("target", deployed: old.target, now: new.target)
    if old.inlineDockerfile != new.inlineDockerfile { lines.append("dockerfile_inline has changed") }
    for name in Set((old.arguments + new.arguments).map(\.name)).sorted() {
      switch (old.arguments[name], new.arguments[name]) {
      case (nil, _): lines.append("the argument \(name) is new")
      case (_, nil): lines.append("the argument \(name) is missing")
      case (let deployed, let now):
        if deployed != now { lines.append("the argument \(name) has another value") }
      }
    }
    return lines
  }

  private static func doubt(from old: BuildRecord.Source?, to new: BuildRecord.Source?) -> String? {
    guard let old else { return nil }
    guard let new else { return "commit \(old.commit) was deployed, and this context is in no Git commit" }
    guard old.isClean else { return "the deployed build had uncommitted changes, which this one may lack" }
    return new.isClean ? nil : "the context has uncommitted changes, which the deployed build did not have"
  }
}

extension BuildRecord {
  /// Such as `commit 3f1c07a9, target production, arguments API_URL`; nil if it has none of these.
  var outline: String? {
    let names = arguments.isEmpty ? nil : "arguments " + arguments.map(\.name).joined(separator: " ")
    let parts = [source.map { "commit \($0.summary)" }, target.map { "target \($0)" }, names].compactMap(
      \.self)
    return parts.isEmpty ? nil : parts.joined(separator: ", ")
  }
}
