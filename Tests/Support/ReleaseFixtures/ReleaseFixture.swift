package import Foundation
import Repository

/// The files that a released commit wrote. `Tests/Support/Fixtures/README.md` describes them.
package enum ReleaseFixture: String, CaseIterable, Sendable, CustomStringConvertible {
  case level6 = "4c5eb1a"
  case level7 = "fad56e5"
  case level8 = "b186140c"
  case level9 = "dd7e7e40"
  case level10 = "cd86106c"
  case level11 = "95c5fab4"
  case level12 = "fb378710"

  /// Those with an encrypted log, an export and the further answers.
  package static let sinceLevel7 = since(.level7)

  /// A fixture and all later ones, which have its resources too.
  package static func since(_ first: ReleaseFixture) -> [ReleaseFixture] {
    allCases.filter { $0.featureLevel >= first.featureLevel }
  }

  package var description: String { rawValue }

  package var featureLevel: UInt64 {
    switch self {
    case .level6: 6
    case .level7: 7
    case .level8: 8
    case .level9: 9
    case .level10: 10
    case .level11: 11
    case .level12: 12
    }
  }

  package func url(_ path: String) -> URL { Repository.url("Tests/Support/Fixtures/\(rawValue)/\(path)") }

  package func text(_ path: String) throws -> String { try String(contentsOf: url(path), encoding: .utf8) }

  /// It opens `sealed.export` and `repository`, which exist from level 11.
  package var passphrase: String {
    get throws { String(try text("throw-away-keys/passphrase.txt").prefix { !$0.isNewline }) }
  }

  /// Reads `name.json`.
  package func document<Document: Decodable>(_ name: String) throws -> Document {
    try JSONDecoder().decode(Document.self, from: try Data(contentsOf: url("\(name).json")))
  }

  /// The values of `name.json` that a document lacks or has changed, each with its path. It may have further keys.
  ///
  /// - Parameter ignored: key paths such as `nodes.problems`, in which arrays do not count as a level.
  package func differences(of document: some Encodable, from name: String, ignoring ignored: Set<String> = [])
    throws -> [String]
  {
    let found = try JSONDecoder().decode(JSONValue.self, from: try JSONEncoder().encode(document))
    return (try self.document(name) as JSONValue).differences(in: found, at: [], ignoring: ignored)
  }
}
