/// A version of a service from which containers can be made without another deploy.
package struct RunnableVersion {
  /// The way in which the version comes to run.
  package enum Cause {
    case declared
    /// A failure puts it in force again, with its published ports.
    case automaticRollback
    /// The version still has tasks, or takes the places of a paused rollout. The declared ports stay in
    /// force.
    case outgoing
    /// `tercet rollback` puts it in force again.
    case requestedRollback
  }

  package let name: ServiceName
  let revision: UInt64
  package let cause: Cause
  /// The declared service with this version's template. Placeholders get the declared labels in every version.
  package let service: Service

  /// The image's name if a push under that name can change this version's program. A pin holds only until the next
  /// deploy, which resolves the declared name again.
  var replaceableImage: ImageName? {
    let image = ImageName(service.template.image)
    let isPinned = service.template.imagePin.map { $0.digest != nil || $0.isPushed } ?? false
    return image.isImmutable || isPinned && cause != .declared ? nil : image
  }
}

extension State {
  /// Everything that can come to run in a stack. `Policy` authorises all of it, so a new way back to an earlier revision
  /// belongs here.
  package func runnableVersions(inStack stack: String) -> [RunnableVersion] {
    var running: [ServiceName: Set<UInt64>] = [:]
    for task in tasks.values where task.service.stack == stack && !task.isDone {
      running[task.service, default: []].insert(task.revision)
    }
    var versions: [RunnableVersion] = []
    for (name, state) in services where name.stack == stack {
      var service = state.specification
      // As in `State.launch`, the placeholders of an update command are those of its service.
      if let owner = services.updatedService(of: name), let labels = services[owner]?.specification.labels {
        service.name = owner.service
        service.labels = labels
      }
      func add(_ revisions: [UInt64], as cause: RunnableVersion.Cause) {
        for revision in revisions {
          guard let template = state.template(of: revision) else { continue }
          service.template = template
          versions.append(RunnableVersion(name: name, revision: revision, cause: cause, service: service))
        }
      }
      add([state.revision], as: .declared)
      add(revisionsAfterFailure(of: state, named: name), as: .automaticRollback)
      add(outgoingRevisions(of: state, running: running[name] ?? []), as: .outgoing)
      add(state.rollbackTarget.map { [$0] } ?? [], as: .requestedRollback)
    }
    return versions
  }

  /// A member of a `DeployGroup` is updating until the group ends. A new password takes it back whatever its
  /// `failure_action` says.
  private func revisionsAfterFailure(of service: ServiceState, named name: ServiceName) -> [UInt64] {
    let withPasswords = passwordGroups.flatMap(\.members).filter { $0.service == name }.map(\.number)
    guard let rollout = service.rollout, rollout.phase == .updating, service.specification.job == nil,
      service.specification.update.failureAction == .rollBack
    else { return withPasswords }
    return [rollout.from] + withPasswords
  }

  private func outgoingRevisions(of service: ServiceState, running: Set<UInt64>) -> [UInt64] {
    var revisions = running
    if let rollout = service.rollout, service.specification.job == nil {
      if rollout.phase == .updating || rollout.isPaused { revisions.insert(rollout.from) }
      // A rollback can pause too, and then starts the version that it was leaving.
      if featureLevel >= .authorizesFailures, rollout.isMoving, let fallback = service.fallback {
        revisions.insert(fallback.revision)
      }
    }
    return revisions.subtracting([service.revision]).sorted()
  }
}
