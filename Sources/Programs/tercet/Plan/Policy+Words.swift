import Cluster

// The choices of a service's policies as a stack file spells them.

extension RestartPolicy.Condition {
  var word: String {
    switch self {
    case .any: "any"
    case .onFailure: "on-failure"
    case .none: "none"
    }
  }
}

extension UpdatePolicy.Order {
  var word: String { self == .stopFirst ? "stop-first" : "start-first" }
}

extension UpdatePolicy.FailureAction {
  var word: String {
    switch self {
    case .pause: "pause"
    case .proceed: "continue"
    case .rollBack: "rollback"
    }
  }
}
