/// An error that is only shown to the operator.
struct DaemonFailure: Error, CustomStringConvertible {
  let description: String

  init(_ description: String) { self.description = description }
}
