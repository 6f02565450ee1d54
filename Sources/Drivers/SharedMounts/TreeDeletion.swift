internal import ProgramRunner

/// Deletes directories as far as it can, and never enters a mount below them. A child process does the work, so a stalled
/// disk blocks no thread.
func deleteTrees(_ paths: [String]) async {
  _ = try? await Program(["rm", "-rf", "--one-file-system", "--"] + paths).run()
}
