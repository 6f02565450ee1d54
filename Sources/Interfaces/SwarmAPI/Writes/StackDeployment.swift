internal import Cluster
internal import NIOHTTP1

/// One run of `docker stack deploy`, known by its connection.
///
/// The client reads all of a stack's versions, and then writes its services in a random order. Two runs at once would
/// each get ahead of the other at some service, and both would fail. So runs are ordered by their start. The later one
/// overwrites what the earlier has written, and the earlier stops at the first object that the later has written. The
/// stack ends as the later one's file has it.
struct StackDeployment: Equatable, Sendable {
  let stack: String
  /// The applied index when the deployment began.
  let start: Int64
  /// Orders those that began at the same index.
  var draw = Int64.random(in: 0..<1 << 53)

  /// The deployment's ID: see `Edit.deployment`.
  var id: UInt64 { start.magnitude }

  /// The stack whose services or networks Docker's client lists, as it does before it deploys them.
  static func stack(listedBy request: APIRequest, _ route: Route) -> String? {
    guard route == .list(.services) || route == .list(.networks),
      request.userAgent?.hasPrefix("Docker-Client/") == true,
      let labels = try? Filters(request, allowed: ["label"])["label"], labels.count == 1,
      let label = Setting(assignment: labels[0]), label.name == SwarmView.stackLabel
    else { return nil }
    return label.value
  }

  /// Whether a client is about to do something else. A proxy may give a connection to one client after another.
  static func isEnded(by route: Route) -> Bool {
    switch route {
    case .ping, .inspect(.services, _), .list(.tasks): true
    default: false
    }
  }
}

extension SwarmView {
  /// The client's run of `docker stack deploy`, if it is one of this stack.
  func deployment(of stack: String?) -> StackDeployment? { deployment?.stack == stack ? deployment : nil }

  /// Whether the object's last change is by an earlier run than the client's, so that its version does not matter.
  ///
  /// - Throws: a conflict if a later run has written it.
  func overtakesWriter(of object: ObjectName, in stack: String?) throws(APIError) -> Bool {
    guard let own = deployment(of: stack), let stored = state.record(of: object)?.document,
      let other = WrittenDocument(stored)?.deployment, other.stack == own.stack, other != own
    else { return false }
    guard (other.start, other.draw) < (own.start, own.draw) else {
      throw APIError(
        .conflict, "\(Edit.outOfSequence): a later `docker stack deploy` of \(own.stack) has taken over")
    }
    return stored.service == nil
  }
}
