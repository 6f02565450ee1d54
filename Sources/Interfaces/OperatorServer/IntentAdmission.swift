import Cluster
import Manager
import ServerSupport

/// The operator API's verdict on an intent, before a manager proposes it. A plan gets the same verdict.
enum IntentAdmission {
  case admitted(RouteReview)
  case refused(reason: String)

  /// - Throws: `APIFailure` if the caller lacks the right.
  init(of intent: Intent, by caller: Caller, in view: ClusterView) throws {
    if case .deploy(let stack) = intent, let reason = stack.unreadCommand ?? stack.unreadRoute {
      self = .refused(reason: reason)
      return
    }
    try caller.authorize(intent, in: view.state)
    // The review applies the intent, and the check of passphrases may contact repositories.
    if case .deploy(let stack) = intent.completed(in: view.state),
      let reason = view.sizeRefusal(of: stack.withoutPlaceholders, origin: caller.origin)
    {
      self = .refused(reason: reason)
      return
    }
    let review = RouteReview(of: intent, origin: caller.origin, in: view)
    self = review.refusal.map { .refused(reason: $0) } ?? .admitted(review)
  }
}

extension Intent {
  /// The intent as it is proposed: with the keys that the server draws, and without defaults that the log does not know.
  func completed(in state: State) -> Intent {
    keyingBuilds(in: state).addingVolumeSecrets().droppingDefaults(unknownTo: state)
  }
}

extension Stack {
  /// An earlier client sends the label without the routes, which would take the site offline.
  fileprivate var unreadRoute: String? {
    let label = ServiceLabel.route.rawValue
    let service = services.first { $0.routes.isEmpty && ($0.labels[label] ?? "").contains(":") }
    return service.map {
      "service \($0.name.prefix(63)): this client does not know `\(label)`; upgrade `tercet`"
    }
  }

  /// An earlier client sends the label of an update command without the command. The new version would start without
  /// its migration.
  fileprivate var unreadCommand: String? {
    for service in services where service.updateCommands == nil {
      for stage in UpdateCommands.Stage.allCases
      where !(service.labels[stage.label] ?? "").allSatisfy(\.isWhitespace) {
        return
          "service \(service.name.prefix(63)): this client does not know `\(stage.label)`; upgrade `tercet`"
      }
    }
    return nil
  }
}
