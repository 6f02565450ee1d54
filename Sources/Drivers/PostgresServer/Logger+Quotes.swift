internal import Cluster
internal import Logging

extension Logger.Message {
  /// A line that ends with another program's output, which the log's handler masks.
  static func quoting(_ output: some StringProtocol, after words: String) -> Self {
    "\(FailureText("\(words): \(quoting: output)").encoded)"
  }
}
