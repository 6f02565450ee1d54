import Foundation

/// Why an order gave no certificate. Every operator can read the text, so it holds no secret.
package struct OrderFailure: Error, Hashable, CustomStringConvertible {
  package let description: String

  package init(_ description: String) { self.description = description }

  /// From lego's output, without its progress lines. Providers quote URLs and responses, which may hold credentials.
  init(output: String, secrets: [String]) {
    var text = output
    let unreserved = CharacterSet.alphanumerics.union(CharacterSet(charactersIn: "-._~"))
    var forms = secrets
    for secret in secrets {
      // Some providers take lists, such as `domain:token,domain:token`.
      let parts = secret.split { ":,\n".contains($0) }.map { String($0) }.filter { $0.count >= 6 }
      forms +=
        parts + (parts + [secret]).compactMap { $0.addingPercentEncoding(withAllowedCharacters: unreserved) }
    }
    for form in forms.filter({ !$0.isEmpty }).sorted(by: { $0.count > $1.count }) {
      text = text.replacingOccurrences(of: form, with: "(hidden)")
    }
    let lines = text.split(separator: "\n").map { String($0) }
    let afterProgress = lines.lastIndex { $0.contains(" [INFO] ") }.map { $0 + 1 } ?? 0
    text = lines[afterProgress...].joined(separator: " ")
    for (pattern, replacement) in [
      (#"\d{4}/\d\d/\d\d \d\d:\d\d:\d\d "#, ""), (#"(://[^\s?"]*)\?[^\s"]*"#, "$1"),
      (#"://[^\s/"]*@"#, "://"),
      (#"[\s\p{Cc}]+"#, " "),
      ("Could not obtain certificates: error: one or more domains had a problem: ", ""),
    ] {
      text = text.replacingOccurrences(of: pattern, with: replacement, options: .regularExpression)
    }
    text = text.trimmingCharacters(in: .whitespaces)
    description = text.isEmpty ? "lego failed without a message" : String(text.prefix(500))
  }
}
