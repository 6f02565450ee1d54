import APIClient
import Cluster

/// The checks that `plan` and `deploy` make on a change before it is submitted.
struct ChangeCheck: Equatable {
  var warnings: [DeployWarning] = []
  var refusals: [String] = []

  /// Runs the checks, and prints the warnings.
  ///
  /// - Parameter directory: where the stack file's relative paths start.
  /// - Throws: `CommandFailure` if the change cannot work.
  static func run(from deployed: Stack?, to desired: Stack, directory: String?, _ client: OperatorClient)
    async throws
  {
    let binds = await BindCheck(from: deployed, to: desired, directory: directory).run(client)
    StandardError.warn(
      desired.accessWarnings(replacing: deployed) + desired.exportWarnings(replacing: deployed)
        + binds.warnings)
    guard binds.refusals.isEmpty else {
      throw CommandFailure(.error, "nothing was changed: " + binds.refusals.joined(separator: "\n"))
    }
  }
}
