package import Cluster
import Foundation

/// Why a request to an issuer gave no result.
package struct OrderFailure: QuotingError, Hashable {
  package var rejection: OrderRejection

  package var text: FailureText { rejection.reason }

  package init(_ text: FailureText) { rejection = OrderRejection(reason: text) }

  /// From another program's words. Providers quote URLs and responses, which may hold credentials.
  init(output: String, secrets: [String] = []) {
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
    for (pattern, replacement) in [
      (#"\d{4}/\d\d/\d\d \d\d:\d\d:\d\d "#, ""), (#"(://[^\s?"]*)\?[^\s"]*"#, "$1"),
      (#"://[^\s/"]*@"#, "://"),
      (#"[\s\p{Cc}]+"#, " "),
      ("^.*?one or more domains had a problem: ", ""),
    ] {
      text = text.replacingOccurrences(of: pattern, with: replacement, options: .regularExpression)
    }
    text = text.trimmingCharacters(in: .whitespaces)
    self.init(text.isEmpty ? "lego failed without a message" : "\(quoting: text.prefix(498))")
  }
}
