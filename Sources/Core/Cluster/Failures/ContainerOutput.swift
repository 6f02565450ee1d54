// A failed task's message ends with its last lines of output: `exit code 3: no disk`. The output is only for operators
// who may read the stack's logs, so everything else gets the message without it. Every release reads this form, so
// the output has no marks, unlike a quote in a `FailureText`, and it never enters the log.

extension ContainerObservation {
  private static let failurePrefix = "exit code "

  /// The message of a container that has ended.
  ///
  /// - Parameters:
  ///   - causes: such as `out of memory`.
  ///   - output: its last lines, with secrets masked; may be empty.
  public static func exitMessage(code: Int, causes: [FailureText], output: String) -> FailureText {
    // The first colon marks the start of the output, and Docker's own errors have colons.
    let summary = (["\(failurePrefix)\(code)"] + causes.map(\.encoded)).joined(separator: ", ")
    let bytes: [UInt8] = summary.utf8.map { $0 == UInt8(ascii: ":") ? UInt8(ascii: ";") : $0 }
    return FailureText(String(decoding: bytes, as: UTF8.self) + (output.isEmpty ? "" : ": \(output)"))
  }

  /// Nil unless it is an exit message.
  package static func exitCode(in message: String) -> Int? {
    guard message.hasPrefix(failurePrefix) else { return nil }
    return Int(message.dropFirst(failurePrefix.count).prefix(while: \.isNumber))
  }

  /// An exit message, or a text that ends with one, without the container's output.
  public static func withoutOutput(_ text: String) -> String {
    let bytes = Array(text.utf8)
    guard let start = bytes.firstRange(of: Array(failurePrefix.utf8))?.upperBound,
      let end = bytes[start...].firstIndex(of: UInt8(ascii: ":"))
    else { return text }
    return String(decoding: bytes[..<end], as: UTF8.self)
  }
}

extension FailureText {
  package var withoutContainerOutput: Self { Self(ContainerObservation.withoutOutput(encoded)) }
}

extension State {
  /// A line of a task's log, masked and escaped; nil if the task's secrets are no longer known.
  package func maskedOutput(_ line: String, of id: TaskID) -> String? {
    guard let task = tasks[id], let launch = launch(of: task, cluster: cluster),
      services[task.service]?.template(of: task.revision)?.mayBeWithheld == false,
      launch.secrets.count == launch.template.secrets?.count ?? 0
    else { return nil }
    let files = launch.secrets.filter { $0.mount.id.kind == .secret }.map(\.content.bytes)
    let text = Redaction.mask(Redaction(launch.template.environment).apply(to: line), contents: files)
    let reader = Grant(.deployer, stacks: [task.service.stack])
    return FailureText("\(quoting: text)").disclosed(to: reader, in: self)
  }
}
