import Cluster

// MARK: Database passwords

extension Stack {
  fileprivate static let passwordVariable = "DATABASE_PASSWORD"

  /// Gives the first database a password, and each service that keeps running a variable with it.
  mutating func setPassword(_ password: String) {
    databases[0].password = password
    for place in services.indices
    where services[place].name != ExampleStack.work.service && services[place].job == nil {
      let others = services[place].template.environment.filter { $0.name != Self.passwordVariable }
      services[place].template.environment = (others + [Setting(Self.passwordVariable, password)]).sorted()
    }
  }
}

extension ClusterSimulation {
  mutating func changePassword(of stack: String, via index: Int) -> [UInt64] {
    guard stack == ExampleStack.web.stack else { return [] }
    desk.passwordChanges += 1
    let password = "password-\(desk.passwordChanges)"
    return redeploy(stack, via: index) { $0.setPassword(password) }
  }

  /// After the first change of the password, each release has its own.
  func addingPassword(to stack: Stack) -> Stack {
    guard desk.passwordChanges > 0,
      let web = stack.services.first(where: { $0.name == ExampleStack.web.service })
    else { return stack }
    var stack = stack
    stack.setPassword("password-of-\(web.template.image)")
    return stack
  }

  /// Checks `Invariant.passwordsMatch`.
  mutating func checkPasswords(in state: State) {
    guard desk.passwordChanges > 0, let database = state.databases[ExampleStack.database]
    else { return }
    let services = state.services.filter { $0.0.stack == database.stack && !$0.1.isJob }
    // After a stop-first migration, a paused update leaves the choice of the version to the operator.
    let awaitsOperator = services.contains { $0.1.fallback?.predatesMigration == true }
    for (name, service) in services {
      let former = service.rollout?.isPaused == true && !awaitsOperator ? service.fallback?.revision : nil
      for revision in [service.revision, former].compactMap(\.self) {
        guard let password = service.template(of: revision)?.environment[Stack.passwordVariable],
          password != database.specification.password
        else { continue }
        violate(
          .passwordsMatch,
          "\(name) is left with revision \(revision), whose \(password) the database does not accept")
      }
    }
  }
}
