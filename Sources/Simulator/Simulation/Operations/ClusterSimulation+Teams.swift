import Cluster
import Manager
import Timing

// MARK: The stack files of the two teams

extension Team {
  private var number: Int { self == .red ? 0 : 1 }
  private var port: Port { Port(target: RouteRequest.port, published: 8_091 + number) }
  /// An ordinary word, which the other team's working versions have in a setting.
  private var firstPassword: String { "staging-\(rawValue)" }

  var firstStack: Stack {
    var template = TaskTemplate(image: image)
    template.healthcheck = Healthcheck(
      test: ["CMD", "true"], interval: .seconds(1), timeout: .seconds(1), retries: 2)
    let update = UpdatePolicy(monitor: .seconds(1), order: .startFirst)
    let first = Service(name: service.service, template: template, update: update, rollback: update)
    return stack(after: first, release: 0, failure: nil)
  }

  /// The next version of the deployed service.
  fileprivate func stack(after deployed: Service, release: UInt64, failure: TeamRequest.Failure?) -> Stack {
    var service = deployed
    service.update.failureAction = failure == .pauses ? .pause : .rollBack
    service.template.set("RELEASE", to: "\(release)")
    service.template.set("MODE", to: failure == nil ? other.firstPassword : TaskTemplate.crashingMode)
    return Stack(name: rawValue, services: [service])
  }

  fileprivate func apply(_ action: TeamRequest.AdminAction, to service: inout Service) {
    switch action {
    case .privilege: service.template.addedCapabilities = ["SYS_ADMIN"]
    case .publish: service.template.ports = [port]
    case .protect:
      var settings = RouteTLS()
      var options = RouteOptions()
      settings.directory = "https://issuer.test/dir"
      options.allowedNetworks = ["192.0.2.0/24"]
      service.template.ports = []
      service.setRoutes([HostRoute(host: "\(rawValue).test", port: RouteRequest.port)])
      service.endpoint?.routeTLS = settings
      service.endpoint?.routeOptions = options
    case .withdraw:
      service.template.addedCapabilities = []
      service.template.ports = []
    }
  }

  fileprivate func takeOtherPort(for service: inout Service) {
    service.template.ports = [port, other.port].filter {
      $0 == other.port || service.template.ports.contains($0)
    }
  }

  /// Every second password is the ordinary word.
  fileprivate func changePassword(in stack: inout Stack, after state: State, zones: [String]) {
    let isFirst = state.databases[rawValue]?.specification.password == firstPassword
    var database = DatabaseSpecification(name: rawValue, zones: zones, port: 5_462 + number, owner: rawValue)
    database.password = isFirst ? "rotated-\(state.appliedIndex)" : firstPassword
    stack.databases = [database]
    stack.services[0].template.set("DATABASE_PASSWORD", to: database.password)
  }
}

extension TaskTemplate {
  fileprivate static let crashingMode = "crash"

  /// Whether the template is a team's version that exits at once. Unlike a bad image, it stays so after
  /// `restore all`.
  var isCrashingRelease: Bool { environment["MODE"] == Self.crashingMode }

  fileprivate mutating func set(_ name: String, to value: String) {
    environment = (environment.filter { $0.name != name } + [Setting(name, value)]).sorted()
  }
}

extension ContainerObservation {
  var isOfTeam: Bool { Team(rawValue: identity.service.stack) != nil }
}

// MARK: Their commands

extension ClusterSimulation {
  mutating func operate(_ request: TeamRequest, via index: Int) -> [UInt64] {
    let team = request.team
    // A recovery may have lost the setup, and an operator without a record would be an admin.
    guard let state = invariants.teams?.state, state.access.operators.has(team.deployer),
      let deployed = state.services[team.service]?.specification
    else { return [] }
    var stack = team.stack(after: deployed, release: sequence, failure: request.failure)
    let origin = "operator/\(team.deployer)"
    switch request.action {
    case .admin(.protect) where !hasRoutes: return []
    case .admin(let action):
      team.apply(action, to: &stack.services[0])
      return [submit(.deploy(stack), to: index)]
    case .deployer(.rollback): return [submit(.rollBack(team.service), to: index, origin: origin)]
    case .deployer(.restart): return [submit(.restart(team.service), to: index, origin: origin)]
    case .deployer(.push):
      push(by: team, in: state)
      return []
    case .deployer(.release): break
    case .deployer(.takePort): team.takeOtherPort(for: &stack.services[0])
    case .deployer(.newPassword): team.changePassword(in: &stack, after: state, zones: dataZones)
    }
    stack.services[0].template.addedCapabilities = []
    return [submit(.deploy(stack), to: index, origin: origin)]
  }

  /// Pushes as the operator API does, after its barrier.
  private mutating func push(by team: Team, in state: State) {
    let policy = Policy(forOperator: team.deployer, team.grant, in: state)
    guard policy.refusal(ofPushing: ImageName(team.image)) == nil else {
      counters[.refusals] += 1
      return
    }
    if let use = invariants.teams?.privilegedUse(ofImageOf: team) {
      violate(.deployersGainNothing, "\(team.deployer) may push \(team.image), which \(use)")
    }
  }

  /// An admin's deploys that replace the versions which crash, and resume the updates that have paused.
  func teamRepairs(in state: State) -> [Intent] {
    Team.allCases.compactMap { team in
      guard let service = state.services[team.service],
        service.specification.template.isCrashingRelease || service.rollout?.isPaused ?? false
      else { return nil }
      return .deploy(team.stack(after: service.specification, release: sequence, failure: nil))
    }
  }
}
