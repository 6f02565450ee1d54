import Subprocess

/// A run of `ssh` or of a local script, to its end.
struct ProgramRun {
  /// 255 after a signal.
  let status: Int32
  let output: [UInt8]
  let error: String

  var text: String { String(decoding: output, as: UTF8.self) }

  /// - Parameter isDetached: Ctrl-C reaches neither it nor its children, such as the connection to a jump host.
  /// - Throws: `CommandFailure` if the program cannot be run.
  init(_ command: [String], input: [UInt8] = [], isDetached: Bool = false) async throws {
    var options = PlatformOptions()
    options.createSession = isDetached
    do {
      // With `.array`, Subprocess traps if the program ends before it has read everything.
      let result = try await Subprocess.run(
        .name(command[0]), arguments: Arguments(Array(command.dropFirst())), platformOptions: options,
        input: .inputWriter,
        output: .bytes(limit: 1 << 30), error: .string(limit: 1 << 24)
      ) { execution in
        // The program's status and message tell why it has not read.
        if !input.isEmpty { _ = try? await execution.standardInputWriter.write(input) }
      }
      status = if case .exited(let code) = result.terminationStatus { code } else { 255 }
      output = result.standardOutput
      self.error = result.standardError
    } catch {
      let remedy = command[0] == "ssh" ? "; it needs openssh-client" : ""
      throw CommandFailure(.error, "\(command[0]) did not run to its end (\(error))\(remedy)")
    }
  }
}
