import Cluster
import StandardStreams

/// Prints errors, warnings and notes.
enum StandardError {
  static func line(_ text: String) { Tercet.output.diagnostic(text.escapingControls(keeping: ["\n", "\t"])) }
}
