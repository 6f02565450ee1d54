// A team's episode is a story of several commands, which often meet an update that is running or has paused.

extension EpisodeDrawing {
  /// An update of a team's service has completed or failed by then.
  private static let updateMilliseconds = 5_000

  func teamRequest(by verb: Verb) -> TeamRequest {
    let changes = TeamRequest.AdminAction.allCases.filter { $0 != .protect || site.has(.routes) }
    let team = dice.pick(Team.allCases, "team")
    guard verb == .admin else { return deployerRequest(of: team, "first") }
    let change = dice.pick(changes + changes.filter { $0 == .protect }, "change")
    return TeamRequest(
      team, .admin(change), failure: dice.pick([nil, .pauses, .pauses, .rollsBack], "failure"))
  }

  func episode(around request: TeamRequest) -> Episode? {
    guard site.has(.deployers) else { return nil }
    let team = request.team
    func earlier(_ team: Team, _ action: TeamRequest.Action) -> Operation { .team(TeamRequest(team, action)) }
    func failing(_ team: Team) -> Operation {
      .team(TeamRequest(team, .deployer(.release), failure: .rollsBack))
    }
    let update = Self.updateMilliseconds
    let pause = 50 + dice.below(anyOf: [500, update], "pause")
    let episode = Episode(.request, weight: 60, .operate(.team(request), via: nil))
      .at(pause + dice.below(update, "second"), ask: .team(deployerRequest(of: team, "second")))
      .at(dice.below(2 * update, "third"), ask: .team(deployerRequest(of: team.other, "third")))
    switch request.action {
    case .admin(.privilege), .admin(.publish):
      return episode.at(pause, ask: earlier(team, .deployer(dice.pick([.push, .release], "meeting"))))
        .at(pause + update, ask: earlier(team, .deployer(.push)))
    case .admin(.protect):
      return episode.at(-update, ask: earlier(team, .admin(.publish))).at(pause, ask: failing(team))
    case .admin(.withdraw):
      return episode.at(-update, ask: earlier(team, .admin(.privilege))).at(pause, ask: failing(team))
    case .deployer(.newPassword):
      return episode.at(-update, ask: earlier(team, .deployer(.newPassword))).at(
        pause, ask: failing(team.other))
    case .deployer(.takePort):
      return episode.at(-pause - update, ask: earlier(team.other, .admin(.publish)))
        .at(-pause, ask: earlier(team.other, .admin(.withdraw)))
    case .deployer(.release), .deployer(.rollback), .deployer(.restart), .deployer(.push):
      return episode.at(-pause, ask: .team(teamRequest(by: .admin)))
    }
  }

  private func deployerRequest(of team: Team, _ name: String) -> TeamRequest {
    let own = dice.own(name)
    return TeamRequest(
      team, .deployer(own.pick(TeamRequest.DeployerAction.allCases, "command")),
      failure: own.pick([nil, nil, .pauses, .rollsBack], "failure"))
  }
}
