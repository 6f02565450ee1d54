import Subprocess

extension Program {
  /// How a run has ended, and the output that was kept.
  package struct Ending: Sendable {
    /// 128 and the signal's number if it was killed.
    package let code: Int32
    package let wasKilled: Bool
    package let output: [UInt8]
    package let error: String

    init(_ status: TerminationStatus, output: [UInt8] = [], error: String) {
      self.output = output
      self.error = error
      switch status {
      case .exited(let status):
        code = status
        wasKilled = false
      case .signaled(let signal):
        code = 128 + signal
        wasKilled = true
      }
    }

    /// `status 1` or `signal 9`.
    package var status: String { wasKilled ? "signal \(code - 128)" : "status \(code)" }
    package var text: String { String(decoding: output, as: UTF8.self) }
    package var errorLines: [String] { error.unicodeScalars.split(separator: "\n").map { String($0) } }
  }
}
