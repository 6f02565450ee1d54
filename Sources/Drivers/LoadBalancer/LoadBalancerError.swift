public import Cluster

/// Why HAProxy could not be driven.
public enum LoadBalancerError: QuotingError, Hashable {
  case invalid(String)
  case unreachable(socket: String, reason: String)
  case timedOut(socket: String, milliseconds: Int)
  case unexpectedAnswer(socket: String, String)
  case unknownFormat(command: String, answer: String)
  case commandRefused(String, answer: String)
  case fileUnwritable(path: String, reason: String)
  case programUnusable(String, reason: String)
  case fileRefused(path: String, output: String)
  case reloadFailed(socket: String)
  case portsTaken([Int])
  case gatewayPortsTaken([Int])

  public var text: FailureText {
    switch self {
    case .invalid(let reason): "cannot be balanced: \(reason)"
    case .unreachable(let socket, let reason):
      "HAProxy cannot be reached at \(socket): \(reason); check that it runs with -W and -S, and who may use the "
        + "socket"
    case .timedOut(let socket, let milliseconds):
      "HAProxy at \(socket) did not complete the request within \(milliseconds) ms"
    case .unexpectedAnswer(let socket, let answer):
      "the server at \(socket) is not HAProxy 2.6 or later: \(quoting: answer.prefix(200))"
    case .unknownFormat(let command, let answer):
      "HAProxy answers '\(command)' in a format that this version of Tercet cannot read; upgrade Tercet, or install "
        + "your distribution's HAProxy: \(quoting: answer.prefix(200))"
    case .commandRefused(let command, let answer): "HAProxy refuses '\(command)': \(quoting: answer)"
    case .fileUnwritable(let path, let reason):
      "cannot write \(path): \(reason); check the directory's owner and mode"
    case .programUnusable(let program, let reason):
      "cannot check HAProxy's configuration with '\(program)': \(reason); install haproxy on this machine"
    case .fileRefused(let path, let output):
      "HAProxy rejects the configuration in \(path): \(quoting: output)"
    case .reloadFailed(let socket):
      "HAProxy at \(socket) could not start with the new configuration and keeps the old one; its log says "
        + "why, most often a port that another program uses"
    case .portsTaken(let ports):
      "another program has port \(ports.map(String.init).joined(separator: ", ")) on this machine, which a service "
        + "publishes; end it, or publish another port; all else is balanced"
    case .gatewayPortsTaken(let ports):
      "service addresses do not work on this node: another program listens on port "
        + "\(ports.map(String.init).joined(separator: ", ")); stop it, or give it another port"
    }
  }
}
