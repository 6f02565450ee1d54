import APIDocuments

extension Recoverability {
  var lines: [String] { [summary] + missing.map { "- \($0)" } }

  var briefLine: String {
    guard !missing.isEmpty else { return summary }
    let gaps = missing.count == 1 ? "1 gap" : "\(missing.count) gaps"
    return "A recovery from a disaster would have \(gaps); see `tercet status --verbose`."
  }
}
