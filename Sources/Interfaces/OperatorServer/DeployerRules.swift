package import APIDocuments
package import Cluster

/// What a deployer may submit: changes to its own stacks that reach neither the host nor another stack's data.
package struct DeployerRules {
  private let grant: Grant
  private let state: State

  package init(_ grant: Grant, in state: State) { (self.grant, self.state) = (grant, state) }

  /// Nil if the intent is allowed. An intent that is not listed here is an admin's.
  package func refusal(of intent: OperatorIntent) -> String? {
    switch intent {
    case .deploy(let stack): refusal(ofStack: stack.name) ?? refusal(ofContent: stack)
    case .remove(let stack): refusal(ofStack: stack)
    case .scale(let service, _), .rollBack(let service), .restart(let service), .runJob(let service),
      .stopJob(let service):
      refusal(ofStack: service.stack)
    case .stageSecret(let secret):
      grant.stacks.contains { owns(secret.id, $0) } ? nil : "\(secret.id) belongs to none of its stacks"
    default: "this needs an admin"
    }
  }

  /// Whether the deployer may know of a secret.
  package func shows(_ id: SecretID) -> Bool { grant.stacks.contains { mayMount(id, $0) } }

  private func refusal(ofStack name: String) -> String? {
    grant.stacks.contains(name) ? nil : "it may not change stack \(name.prefix(63))"
  }

  private func refusal(ofContent stack: Stack) -> String? {
    let name = stack.name
    // An admin has to deploy the first use of anything that is not the stack's own.
    if let secret = stack.secrets?.first(where: { !owns($0.id, name) }) {
      return "\(secret.id) is not the stack's own; an admin has to create it"
    }
    if let id = stack.usedSecrets.first(where: { !mayMount($0, name) }) {
      return "\(id) is not the stack's own; an admin has to deploy its first use"
    }
    guard !grant.isPrivileged else { return nil }
    let deployed = templates(of: name)
    for service in stack.services {
      if let reason = privilege(in: service.template) {
        return "service \(service.name): \(reason) needs a privileged deployer"
      }
      let volumes = service.template.mounts.map(\.source).filter { source in
        !source.isEmpty && !deployed.contains { $0.mounts.contains { $0.source == source } }
      }
      let networks = service.template.networks.filter { network in
        !deployed.contains { $0.networks.contains(network) }
      }
      if let foreign = (volumes + networks).first(where: { !isOwn($0, name) }) {
        return
          "service \(service.name): \(foreign) is not the stack's own; an admin has to deploy its first use"
      }
    }
    let provided = stack.databases.compactMap(\.service) + (stack.purger.map { [$0.service] } ?? [])
    let known = state.providedServices.filter { $0.name.stack == name }.flatMap(\.service.networks)
    for network in provided.flatMap(\.networks) where !isOwn(network, name) && !known.contains(network) {
      return "\(network) is not the stack's own; an admin has to deploy its first use"
    }
    return stack.databases.first(where: reachesHost).map {
      "database \($0.name): changing its parameters or its backup needs a privileged deployer"
    }
  }

  private func privilege(in template: TaskTemplate) -> String? {
    for mount in template.mounts {
      if mount.kind == .bind { return "the host mount at \(mount.target)" }
      // The local driver's options can bind any path of the host.
      if case .volume(let options) = mount.kind, !options.isEmpty || mount.options?.driver != nil {
        return "the volume driver at \(mount.target)"
      }
    }
    let privileges = [
      ("cap_add", !template.addedCapabilities.isEmpty),
      ("security_opt", template.securityOptions.contains { !$0.hasPrefix("no-new-privileges") }),
      ("a port with `mode: host`", template.ports.contains { $0.mode == .host }),
      ("a negative oom_score_adj", template.options?.outOfMemoryScore ?? 0 < 0),
      ("the logging driver", !["", "json-file", "local", "none"].contains(template.logging?.driver ?? "")),
    ]
    return privileges.first(where: \.1)?.0
  }

  /// Postgres runs on the host. Its parameters can name commands, and a backup writes to a path.
  private func reachesHost(_ database: DatabaseSpecification) -> Bool {
    let old = state.databases[database.name]?.specification.withoutSecretValues
    let new = database.withoutSecretValues
    return new.parameters != old?.parameters ?? [] || new.backup != old?.backup
  }

  // MARK: Names

  private func templates(of stack: String) -> [TaskTemplate] {
    state.services.filter { $0.0.stack == stack }.map(\.1.specification.template)
  }

  /// A stack's own names are `STACK_NAME`. Those of a stack called `shop_old` are not `shop`'s, nor are those that another
  /// stack uses alone. A placeholder may expand to anything.
  private func isOwn(_ name: String, _ stack: String) -> Bool {
    let literal = String(name.prefix { $0 != "{" })
    let longer = state.stacks.filter { $0.hasPrefix(stack + "_") && !grant.stacks.contains($0) }.map {
      $0 + "_"
    }
    let isShared = state.stacks.contains { other in
      !grant.stacks.contains(other)
        && templates(of: other).contains {
          $0.networks.contains(name) || $0.mounts.contains { $0.source == name }
        }
    }
    return literal.hasPrefix(stack + "_") && !isShared
      && !longer.contains { literal.hasPrefix($0) || literal != name && $0.hasPrefix(literal) }
  }

  private func owns(_ id: SecretID, _ stack: String) -> Bool {
    if let owner = state.secrets[id]?.stack { return owner == stack }
    let users =
      state.services(using: id).map(\.stack)
      + state.databases(using: id).compactMap { state.databases[$0, \.stack] }
    return isOwn(id.name, stack) && users.allSatisfy(grant.stacks.contains)
  }

  private func mayMount(_ id: SecretID, _ stack: String) -> Bool {
    owns(id, stack) || state.services(using: id).contains { $0.stack == stack }
      || state.databases(using: id).contains { state.databases[$0, \.stack] == stack }
  }
}
