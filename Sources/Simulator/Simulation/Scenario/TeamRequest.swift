import Cluster

/// One of two stacks that share nothing but the cluster. Each has one service, and a plain deployer of its own.
public enum Team: String, Hashable, Sendable, CaseIterable {
  case red, blue

  var other: Team { self == .red ? .blue : .red }
  var service: ServiceName { ServiceName(stack: rawValue, service: "app") }
  var deployer: String { "ci-\(rawValue)" }
  var grant: Grant { Grant(.deployer, stacks: [rawValue]) }
  /// No version is pinned, so each runs what was last pushed.
  var image: String { ImageName.ofBuild(stack: rawValue, service: service.service) }
}

/// A command for a team's stack: `admin red protect pauses`, or `deployer blue rollback`.
public struct TeamRequest: Hashable, Sendable {
  /// An admin deploys one change.
  public enum AdminAction: String, Hashable, Sendable, CaseIterable {
    /// Adds a capability.
    case privilege
    /// Publishes the team's port, also beside its route.
    case publish
    /// Replaces the ports by a route with allowed networks.
    case protect
    /// Removes the capability and the ports.
    case withdraw
  }

  /// Its deploys keep the ports and the route, and have no capability.
  public enum DeployerAction: String, Hashable, Sendable, CaseIterable {
    case release
    /// Declares the team's database, or changes its password.
    case newPassword = "new-password"
    /// Publishes the other team's port too.
    case takePort = "take-port"
    case rollback, restart, push
  }

  public enum Action: Hashable, Sendable {
    case admin(AdminAction)
    case deployer(DeployerAction)

    var deploys: Bool { ![.deployer(.rollback), .deployer(.restart), .deployer(.push)].contains(self) }
  }

  /// The deployed version crashes, and has this `failure_action`.
  public enum Failure: String, Hashable, Sendable, CaseIterable {
    case pauses
    case rollsBack = "rolls-back"
  }

  public var team: Team
  public var action: Action
  public var failure: Failure?

  /// - Parameter failure: counts only for an action that deploys.
  public init(_ team: Team, _ action: Action, failure: Failure? = nil) {
    self.team = team
    self.action = action
    self.failure = action.deploys ? failure : nil
  }

  var text: String {
    let words =
      switch action {
      case .admin(let change): [Verb.admin.rawValue, team.rawValue, change.rawValue]
      case .deployer(let command): [Verb.deployer.rawValue, team.rawValue, command.rawValue]
      }
    return words.joined(separator: " ") + (failure.map { " \($0.rawValue)" } ?? "")
  }
}

extension ScenarioLine {
  /// `red protect pauses`
  mutating func teamRequest(by verb: Verb) throws(ScenarioError) -> TeamRequest {
    let team: Team = try choice("a stack with a deployer")
    let action: TeamRequest.Action =
      verb == .admin
      ? .admin(try choice("an admin's change")) : .deployer(try choice("a deployer's command"))
    guard action.deploys, isAtArgument else { return TeamRequest(team, action) }
    return TeamRequest(
      team, action, failure: try choice("the end of a failed update", TeamRequest.Failure.self))
  }
}
