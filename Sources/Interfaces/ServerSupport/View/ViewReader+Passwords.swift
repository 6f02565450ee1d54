import Cluster

extension ViewReader {
  /// One warning for each login that a deploy ends. It names no service of another stack, because that would confirm
  /// a guess at the service's secrets.
  func passwordWarnings(for stack: Stack, in trial: State) -> [DeployWarning] {
    let own = stack.services.map { ServiceName(stack: stack.name, service: $0.name) }
    func list(_ names: [ServiceName]) -> String { names.map(\.description).joined(separator: ", ") }
    return trial.endedLogins(since: state.databases, state.secrets).compactMap { login in
      guard let database = trial.databases[login.database]?.specification else { return nil }
      let change =
        database.password(of: login.role.name).isEmpty ? "loses its password" : "gets a new password"
      var text =
        "\(login.role.name) in database \(login.database) \(change), and the former one stops working at once."
      let moving = login.returningRevisions.map(\.service).filter(own.contains)
      let keeping = own.filter { trial.keeps(login, $0) }
      if !moving.isEmpty {
        text += " Requests to \(list(moving)) can fail until the tasks are replaced."
        text += " A failed update is rolled back with the password; a finished one cannot be rolled back."
      }
      if !keeping.isEmpty { text += " The former password is still in the settings of \(list(keeping))." }
      let added = moving.isEmpty ? [] : own.filter { !state.services.has($0) }
      if !added.isEmpty { text += " New services (\(list(added))) cannot return to the former password." }
      let removed = state.services.keys.filter {
        $0.stack == stack.name && trial.services[$0]?.isLeaving ?? true
      }
      .filter { state.services[$0]?.isJob == false }
      if !removed.isEmpty {
        text += " If a new service replaces \(list(removed)) and fails, the former password does not return."
      }
      if !(moving + keeping + removed).isEmpty {
        text += " For a change without a failed request, see guide/databases.md in the manual."
      }
      return DeployWarning(.interruption, text)
    }
  }
}
