// Finds the members of each `DeployGroup`, once, in the entry that deploys them.

extension State {
  /// Records which services a deploy has updated, and groups those that get the same new image.
  ///
  /// - Parameter first: the deploy's first entry. Docker's client needs one entry for each service.
  mutating func recordDeploy(of stack: String, since first: UInt64) {
    guard featureLevel >= .groupsUpdates else { return }
    let names = services.keys
    let states = services.values
    let own = names.indices.filter { names[$0].stack == stack && states[$0].updatedService == nil }
    let changed = own.filter { states[$0].revision >= first }
    guard !changed.isEmpty else { return }
    let formers = changed.compactMap { place -> ServiceRevision? in
      guard let target = states[place].rollbackTarget, target == states[place].previousRevision else {
        return nil
      }
      return ServiceRevision(service: names[place], number: target)
    }
    // A deploy that only repeats or corrects unfinished updates continues the last one.
    let isRetry = formers.count == changed.count && formers.allSatisfy(lastUpdates.contains)
    if !isRetry {
      lastUpdates.removeAll { $0.service.stack == stack }
      lastUpdates += formers
    }
    // An update that an earlier deploy has begun counts too, so a fix for one service leaves it with the others.
    let updates = own.compactMap { place in
      states[place].revisionBeforeNewImage.map { ServiceRevision(service: names[place], number: $0) }
    }
    groups.removeAll { $0.stack == stack && !$0.sharesPassword }
    groups += partitionByImage(updates).filter { $0.count > 1 }.map { DeployGroup(stack: stack, members: $0) }
  }

  /// Puts the services that move away from a login's password into the group of its database's stack. A service may have
  /// several passwords, so those of one stack stand or fall together.
  mutating func addToGroup(_ login: FormerLogin, members: [ServiceRevision]) {
    guard !members.isEmpty, let stack = databases[login.database]?.stack else { return }
    var group =
      groups.first { $0.stack == stack && $0.sharesPassword } ?? DeployGroup(stack: stack, members: [])
    var restored = login
    restored.holders = []
    restored.returningRevisions = []
    group.logins.append(restored)
    group.members += members.filter { !group.members.contains($0) }
    groups.removeAll { $0.stack == stack && $0.sharesPassword }
    groups.append(group)
  }

  private func partitionByImage(_ updates: [ServiceRevision]) -> [[ServiceRevision]] {
    var parts: [(identities: Set<String>, members: [ServiceRevision])] = []
    for update in updates {
      let identities = services[update.service]?.specification.template.imageIdentities ?? []
      let related = parts.filter { !$0.identities.isDisjoint(with: identities) }
      parts.removeAll { !$0.identities.isDisjoint(with: identities) }
      let all = related.reduce(identities) { $0.union($1.identities) }
      parts.append((all, related.flatMap(\.members) + [update]))
    }
    return parts.map(\.members)
  }
}

extension ServiceState {
  /// The earlier revision, or nil unless an update that can fail is giving the service another image. A job
  /// and a first version have no such update.
  fileprivate var revisionBeforeNewImage: UInt64? {
    guard !isJob, gate != .beforeFirstVersion, isUpdateUndecided,
      specification.update.failureAction != .proceed,
      hasNewImage
    else { return nil }
    return previousRevision
  }
}

extension TaskTemplate {
  /// The image's name, digest and IDs. One build may have a name for each service.
  var imageIdentities: Set<String> {
    let digest = ImageRequest(image, pin: imagePin).digest
    return Set([ImageName(image).canonical] + (digest.map { [$0] } ?? []) + (imagePin?.distinctIDs ?? []))
  }
}
