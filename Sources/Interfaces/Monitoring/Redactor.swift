package import Cluster
import DockerEngine
import MonitoringLabels

/// Replaces known secrets in text that leaves the cluster. One pass over the text finds all of them.
package final class Redactor: Sendable {
  /// Shorter values would match ordinary text.
  package static let minimumBytes = 4

  /// By their first four bytes, the longest first.
  private let secrets: [UInt32: [[UInt8]]]
  /// One bit for each pair of bytes with which a secret begins.
  private let beginnings: [UInt64]

  /// Each line of a secret counts by itself, because logs are forwarded line by line.
  package init(_ values: [String]) {
    var secrets: [UInt32: [[UInt8]]] = [:]
    var beginnings = [UInt64](repeating: 0, count: 1_024)
    let lines = values.flatMap { $0.utf8.split { $0 == 10 || $0 == 13 } }.map { line in
      Array(line.drop { $0 <= 32 }.reversed().drop { $0 <= 32 }.reversed())
    }
    for line in Set(lines).sorted(by: { $0.count > $1.count }) where line.count >= Self.minimumBytes {
      let key = line.withUnsafeBufferPointer { Self.key($0, at: 0) }
      secrets[key, default: []].append(line)
      beginnings[Int(key >> 22)] |= 1 << UInt64(key >> 16 & 63)
    }
    (self.secrets, self.beginnings) = (secrets, beginnings)
  }

  /// - Parameter isWhole: otherwise the text may have been shortened within a secret, whose beginning is then hidden.
  package func apply(to text: String, isWhole: Bool = false) -> String {
    var copy = text
    return copy.withUTF8 { bytes in
      var result: [UInt8] = []
      // Secrets may overlap: the bytes before this index are copied or hidden already.
      var done = 0
      for index in 0..<max(0, bytes.count - Self.minimumBytes + 1) {
        let key = Self.key(bytes, at: index)
        guard beginnings[Int(key >> 22)] & 1 << UInt64(key >> 16 & 63) != 0,
          let secret = secrets[key]?.first(where: { Self.matches($0, bytes[index...], isWhole: isWhole) })
        else { continue }
        if index >= done { result += Array(bytes[done..<index]) + "***".utf8 }
        done = min(bytes.count, max(done, index + secret.count))
      }
      return done == 0 ? text : String(decoding: result + bytes[done...], as: UTF8.self)
    }
  }

  private static func matches(_ secret: [UInt8], _ rest: Slice<UnsafeBufferPointer<UInt8>>, isWhole: Bool)
    -> Bool
  {
    rest.starts(with: secret) || !isWhole && rest.count >= 8 && secret.starts(with: rest)
  }

  private static func key(_ bytes: UnsafeBufferPointer<UInt8>, at index: Int) -> UInt32 {
    bytes[index..<index + 4].reduce(0) { $0 << 8 | UInt32($1) }
  }
}

extension State {
  /// Secrets, database passwords, backup keys, registry logins, push URLs, and variables whose names sound secret.
  package var secretValues: [String] {
    var values: [String] = []
    for secret in secrets.values where secret.id.kind == .secret {
      values += secret.versions.map { String(decoding: $0.content.bytes, as: UTF8.self) }
    }
    for specification in databases.values.map(\.specification) {
      values.append(specification.password)
      if let backup = specification.backup {
        values += [backup.passphrase, backup.accessKey, backup.secretKey]
      }
    }
    for (name, service) in services {
      values += MonitoringLabels(service.specification.labels).checks.compactMap(\.pushURL)
      for template in service.revisions.map(\.template) {
        if let login = login(forImage: template.image, ofStack: name.stack) { values.append(login.secret) }
        for variable in template.environment {
          if variable.isSecret { values.append(variable.value) }
          values += Redaction.passwords(in: variable.value)
        }
      }
    }
    return values
  }

  /// A quick test for whether `secretValues` can differ.
  func hasSameSecrets(as other: State) -> Bool {
    secrets == other.secrets && services == other.services
      && databases.values.map(\.specification) == other.databases.values.map(\.specification)
  }
}

extension Setting {
  /// Switches such as `ENABLE_AUTH=true` and paths such as `PASSWORD_FILE` sound secret too.
  fileprivate var isSecret: Bool {
    let words = ["true", "false", "none", "null", "auto", "enabled", "disabled", "default", "basic"]
    return Self.soundsSecret(name) && !name.hasSuffix("_FILE") && !words.contains(value.lowercased())
      && !(value.count < 6 && Int(value) != nil)
  }
}
