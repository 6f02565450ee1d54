internal import Cluster
internal import Spelling

/// Reads the services' `depends_on`. It orders only builds and the work before an update: `tercet.before-update`, and
/// the services that others depend on with `service_completed_successfully`.
struct DependencyReader {
  private enum Condition: String, CaseIterable {
    case started = "service_started"
    case healthy = "service_healthy"
    case completed = "service_completed_successfully"
  }

  private struct Dependency {
    let name: String
    var place: Element
    var condition = Condition.started
    var isRequired = true
  }

  /// The dependencies, by the name of the service that has them; sorted by name.
  private var dependencies: [String: [Dependency]] = [:]

  init(_ services: [Field]) {
    for field in services { dependencies[field.key] = field.value.value("depends_on").map(Self.read) ?? [] }
  }

  /// The dependencies' names, by the name of the service that has them.
  var names: [String: [String]] { dependencies.mapValues { $0.map(\.name) } }

  /// The services that have to run to completion.
  var awaitedServices: Set<String> {
    Set(
      dependencies.flatMap { service, own in
        own.filter { $0.condition == .completed && $0.name != service }.map(\.name)
      })
  }

  /// Stores the dependencies if the stack has any work to order, and reports those that do not act as in Compose.
  func read(into stack: inout Stack, inactiveServices: [String: [String]]) {
    let ordersWork = stack.services.contains { $0.updateCommands?.before != nil || $0.isAwaitedJob }
    let deployed = stack.services.map(\.name)
    let jobs = stack.services.filter(\.isAwaitedJob).map(\.name)
    for (place, name) in deployed.enumerated() where ordersWork {
      let own = (dependencies[name] ?? []).filter { $0.isRequired || !jobs.contains($0.name) }.map(\.name)
        .filter { deployed.contains($0) && $0 != name }
      stack.services[place].dependencies = own.isEmpty ? nil : own
    }
    let databases = stack.databases.map(\.name) + stack.databases.compactMap { $0.service?.name }
    let known = Array(dependencies.keys) + stack.providedServices.map(\.name) + databases
    for service in stack.services {
      for dependency in dependencies[service.name] ?? [] where dependency.name != service.name {
        if known.contains(dependency.name) {
          check(dependency, of: service, in: stack, isDatabase: databases.contains(dependency.name))
        } else if !dependency.isRequired {
          continue
        } else if let profile = inactiveServices[dependency.name]?.first {
          dependency.place.error(
            "the profile of `\(dependency.name)` is not active",
            remedy: "pass --profile \(profile), or write `required: false`")
        } else if dependency.condition == .completed {
          let near = Suggestion.nearest(to: dependency.name, among: deployed)
          dependency.place.refuse(
            "there is no service `\(dependency.name)`, so this service would start without its work",
            remedy: near.map { "did you mean `\($0)`?" } ?? "add that service, or remove the dependency")
        } else if ordersWork || dependency.condition != .started {
          dependency.place.warning(
            .startOrder,
            "there is no service `\(dependency.name)` to wait for",
            remedy: Suggestion.nearest(to: dependency.name, among: deployed).map { "did you mean `\($0)`?" })
        }
      }
    }
  }

  private func check(_ dependency: Dependency, of service: Service, in stack: Stack, isDatabase: Bool) {
    let other = stack.services.first { $0.name == dependency.name }
    let isAwaited = other?.isAwaitedJob ?? false
    switch dependency.condition {
    case .started: break
    case .healthy:
      // An awaited job starts when its dependencies are ready, and its dependents start after it.
      let jobs = stack.awaitedJobs(of: service.name) + (service.isAwaitedJob ? [service.name] : [])
      guard !jobs.contains(where: { isDatabase || stack.allDependencies(of: $0).contains(dependency.name) })
      else { return }
      dependency.place.warning(
        .startOrder,
        "the service starts without waiting for `\(dependency.name)` to be healthy, as in Swarm",
        remedy: "make sure that it retries its connections, or that it exits and is restarted")
    case .completed where !isAwaited:
      // Compose does not wait for a service without containers either.
      guard other?.mode != .replicated(0) else { return }
      dependency.place.refuse(
        "the service cannot wait for `\(dependency.name)` to complete, because that service has a schedule, "
          + "events or update commands, or is provided by Tercet",
        remedy: "move the work to a service of its own, or remove the condition")
    case .completed where !dependency.isRequired:
      dependency.place.warning(
        .asWritten,
        "`\(dependency.name)` runs to completion, but with `required: false` this service does not wait for it",
        remedy: "remove `required` to wait for its success")
    case .completed:
      guard stack.allDependencies(of: dependency.name).contains(service.name) else { return }
      dependency.place.warning(
        .startOrder,
        "`\(dependency.name)` depends on this service in turn, so it starts without waiting for this service",
        remedy: "remove one of the two dependencies")
    }
  }

  /// As in Compose, the files' entries are merged by name, and an item of a list has the default condition.
  private static func read(_ element: Element) -> [Dependency] {
    var found: [String: Dependency] = [:]
    for layer in element.layers {
      for item in layer.isMapping ? [] : layer.oneOrMore {
        if let name = item.quietText { found[name] = Dependency(name: name, place: item) }
      }
      for field in layer.isMapping ? layer.fields() ?? [] : [] {
        var dependency = found[field.key] ?? Dependency(name: field.key, place: field.keyElement)
        dependency.place = field.keyElement
        for option in field.value.isMapping ? field.value.fields() ?? [] : [] {
          read(option, into: &dependency)
        }
        found[field.key] = field.value.isReset ? nil : dependency
      }
    }
    return found.values.sorted { $0.name < $1.name }
  }

  private static func read(_ option: Field, into dependency: inout Dependency) {
    let text = option.value.quietText ?? ""
    let isFalse = ["false", "no", "off", "n"].contains(text.lowercased())
    switch option.key {
    case "required": dependency.isRequired = !isFalse
    case "condition":
      guard let condition = Condition(rawValue: text) else {
        let near = Suggestion.nearest(to: text, among: Condition.allCases.map(\.rawValue))
        return option.value.refuse(
          "the condition is unknown, so the service would not wait",
          remedy: near.map { "did you mean `\($0)`?" }
            ?? "write one of \(Condition.allCases.map(\.rawValue).joined(separator: ", "))")
      }
      dependency.condition = condition
    case let key where !key.hasPrefix("x-") && !isFalse:
      if let reason = ServiceKeys.dependency.ignored[key] {
        return option.keyElement.warning(.withoutEffect, "the key has no effect", remedy: reason)
      }
      let near = Suggestion.nearest(to: key, among: ServiceKeys.dependency.known)
      option.keyElement.refuse("unknown key", remedy: near.map { "did you mean `\($0)`?" } ?? "remove it")
    default: break
    }
  }
}
