internal import Cluster
internal import DockerEngine
internal import Foundation
internal import NIOHTTP1

/// Puts the stored values back where a client returns the masks that it has read. A mask without a stored
/// value is an error.
struct Masks {
  static let mask = "***"

  let state: State
  /// The template of the service that is updated.
  let stored: TaskTemplate?

  static func hiding(_ settings: [Setting]) -> [String: String] {
    settings.dictionary.mapValues { _ in mask }
  }

  func restore(_ values: [String: String], from settings: [Setting]?, in field: String) throws(APIError)
    -> [String: String]
  {
    var result = values
    for name in values.keys.sorted() where values[name] == Self.mask {
      guard let value = settings?[name] else { throw Self.refusal(of: "\(field): \(name.prefix(100))") }
      result[name] = value
    }
    return result
  }

  /// A command may have asterisks of its own, so an argument is refused only if they are likely to be a mask.
  func restore(_ words: [String], from command: [String]?, in field: String) throws(APIError) -> [String] {
    let command = command ?? []
    let shown = Redaction(stored?.environment ?? []).apply(toCommand: command)
    if words == shown { return command }
    var result = words
    for (place, word) in words.enumerated() where word.contains(Self.mask) {
      var matches = shown.indices.filter { shown[$0] == word || command[$0] == word }
      // `--password *** --token ***`: the preceding argument tells them apart.
      if matches.count > 1, place > 0 { matches.removeAll { $0 == 0 || shown[$0 - 1] != words[place - 1] } }
      let values = Set(matches.map { command[$0] })
      if values.count == 1, let value = values.first {
        result[place] = value
      } else if shown != command || isLikelyMasked(word) {
        throw Self.refusal(of: "\(field)[\(place)]")
      }
    }
    return result
  }

  /// Whether it has the form of a masked secret, or was copied from another service.
  private func isLikelyMasked(_ word: String) -> Bool {
    if word == Self.mask || word.contains("=\(Self.mask)") || word.contains(":\(Self.mask)@") { return true }
    for template in state.services.values.map(\.specification.template) {
      for command in [template.entrypoint, template.command, template.healthcheck?.test] {
        guard let command, !command.contains(word) else { continue }
        if Redaction(template.environment).apply(toCommand: command).contains(word) { return true }
      }
    }
    return false
  }

  private static func refusal(of subject: String) -> APIError {
    APIError(
      .badRequest,
      "\(subject) holds the mask \(mask), and the service has no value to put back; send the real value")
  }
}
