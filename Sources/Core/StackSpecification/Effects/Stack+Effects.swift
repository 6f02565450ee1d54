// The effects of every key of a stack.
//
// The functions name their types' memberwise initializers in full, so a new stored property stops the build here.
// Decide what the property can reach, add its effect if it has one, and only then add it to the list. The
// public initializers stand in extensions, because one in the type itself would suppress the memberwise one.

extension Stack {
  /// The effects that name secrets. They are checked before the stack is tried, because a trial's result would tell
  /// whether a secret's content was guessed.
  package var secretEffects: [StackEffect] {
    // `images` changes only this stack's logins and templates, and `isImported` pins its replicas. The other parts have
    // their functions below.
    _ =
      Stack.init(
        name:services:databases:images:purger:ingress:secrets:certificates:volumes:sharedVolumes:isImported:)
    let mounted = services.flatMap { $0.template.secrets ?? [] }
    return (secrets ?? []).map { .definesSecret($0.id) } + mounted.map { .readsSecret($0.id) }
      + databases.flatMap(\.secretEffects) + certificateSecretEffects + volumeSecretEffects
      + services.flatMap(\.routeSecretEffects)
  }

  private var volumeSecretEffects: [StackEffect] {
    (volumes ?? []).flatMap(\.usedSecrets).map { .usesSecret($0) }
  }

  private var certificateSecretEffects: [StackEffect] {
    var effects: [StackEffect] = certificateFiles.map { .definesSecret($0) }
    for certificate in certificates ?? [] {
      effects += certificate.usedSecrets.map { StackEffect.usesSecret($0) }
      if certificate.keys != nil { effects.append(.importsCertificate) }
    }
    return effects
  }
}

extension Service {
  fileprivate var routeSecretEffects: [StackEffect] { routeSecrets.map { .usesSecret($0) } }

  /// The service's effects, without those of its template and its hosts.
  package var effects: [StackEffect] {
    // An update command reaches what the template does.
    _ =
      Service.init(
        name:template:mode:replicaOrigin:placement:restart:update:rollback:labels:endpoint:job:updateCommands:
        dependencies:)
    return labels.compactMap { ServiceLabel.effect(of: $0, on: self) } + routeSecretEffects
      + (endpoint?.aliases ?? []).map { .network($0.network) }
      + internalNetworks.map { StackEffect.isolatesNetwork($0) }
  }
}

extension TaskTemplate {
  /// - Parameter volumeName: fills in the placeholders of a volume's name.
  package func effects(inStack stack: String, volumeName: (String) -> VolumeName) -> [StackEffect] {
    // Docker accepts only `sysctls` of the container's own namespaces, and Tercet's container labels win over `labels`.
    _ =
      TaskTemplate.init(
        image:imagePin:entrypoint:command:environment:user:workingDirectory:hostname:labels:mounts:secrets:
        networks:ports:healthcheck:stopGracePeriod:stopSignal:resources:runsInit:isReadOnly:
        temporaryFilesystems:addedCapabilities:droppedCapabilities:sysctls:ulimits:extraHosts:nameServers:
        logging:sharedMemoryBytes:securityOptions:options:)
    _ =
      ContainerOptions.init(
        searchDomains:resolverOptions:addedGroups:hasTerminal:keepsInputOpen:outOfMemoryScore:)
    let raisesPriority = ulimits.contains {
      ["rtprio", "nice"].contains($0.name.lowercased()) && ($0.soft, $0.hard) != (0, 0)
    }
    let privileges: [(name: String, isUsed: Bool)] = [
      ("cap_add", !addedCapabilities.isEmpty),
      ("security_opt", !securityOptions.allSatisfy(Self.forbidsNewPrivileges)),
      ("the ulimit rtprio or nice", raisesPriority),
      ("a port with `mode: host`", ports.contains { $0.mode == .host }),
      ("a negative oom_score_adj", (options?.outOfMemoryScore ?? 0) < 0),
      ("the logging driver", !["", "json-file", "local", "none"].contains(logging?.driver ?? "")),
    ]
    var effects = mounts.flatMap { $0.effects(volumeName: volumeName) }
    effects += privileges.filter(\.isUsed).map { .hostPrivilege($0.name) }
    effects += networks(inStack: stack).map { .network($0) }
    effects += (secrets ?? []).map { .readsSecret($0.id) }
    return effects
  }

  package static func forbidsNewPrivileges(_ option: String) -> Bool {
    ["", ":true", "=true", ":True", "=True", ":1", "=1"].contains { option == "no-new-privileges" + $0 }
  }
}

extension Mount {
  /// Whether the mount names a driver or its options. The local driver's options can bind any path of the
  /// host.
  package var configuresDriver: Bool {
    guard case .volume(let driverOptions) = kind else { return false }
    return !driverOptions.isEmpty || options?.driver != nil
  }

  fileprivate func effects(volumeName: (String) -> VolumeName) -> [StackEffect] {
    // A shared volume has the effects of a local one with its name.
    _ = Mount.init(kind:source:target:isReadOnly:options:isShared:)
    _ = MountOptions.init(driver:labels:skipsCopy:propagation:sizeBytes:permissions:)
    switch kind {
    case .temporary: return []
    case .bind: return [.hostPrivilege("the host mount at \(target)")]
    case .volume:
      var effects: [StackEffect] = configuresDriver ? [.hostPrivilege("the volume driver at \(target)")] : []
      guard !source.isEmpty else { return effects }
      let name = volumeName(source)
      effects.append(.volume(name, isWritable: false))
      if !isReadOnly { effects.append(.volume(name, isWritable: true)) }
      return effects
    }
  }
}

extension DatabaseSpecification {
  package var effects: [StackEffect] {
    _ =
      DatabaseSpecification.init(
        name:zones:port:owner:password:passwordSecret:parameters:clientNetworks:relaxAfter:profile:
        vacuumSchedule:service:backup:extensions:roles:locale:clientScope:inheritedNetworks:fileStores:)
    let settings: [StackEffect] = [
      .parameters(database: name, parameters), .backup(database: name, backup),
      .databaseSetup(database: name, extensions ?? [], roles ?? []),
    ]
    return secretEffects + settings + (service?.effects ?? [])
  }

  fileprivate var secretEffects: [StackEffect] {
    passwordSettings.map { .readsSecret($0.id) } + backupSecretSettings.map { .usesSecret($0.id) }
  }
}

extension VolumeSpecification {
  /// Call this with the values of the secrets filled in.
  package var effects: [StackEffect] {
    _ = VolumeSpecification.init(name:source:backup:procedure:awaitsRestore:)
    _ = BackupProcedure.init(profile:service:before:after:check:stops:timeLimit:excludedJobs:database:)
    return backup == nil ? [] : usedSecrets.map { StackEffect.usesSecret($0) } + [.volumeBackup(self)]
  }
}

extension SharedVolumeSpecification {
  package var effects: [StackEffect] {
    // The database has to be the stack's own.
    _ = SharedVolumeSpecification.init(name:source:database:secret:)
    return [.sharesVolume(VolumeName(source))]
  }
}

extension CertificateSpecification {
  /// - Parameter version: gives a secret's current version.
  package func effects(version: (SecretID) -> String?) -> [StackEffect] {
    _ = CertificateSpecification.init(name:domains:email:directory:authority:dns:keys:isForRoute:)
    return usedSecrets.map { StackEffect.usesSecret($0) } + [
      .certificate(self, versions: usedSecrets.map(version))
    ]
  }
}

extension Purger {
  package var effects: [StackEffect] {
    [.purger, .cache(service: cache, port: "purger")] + service.effects
  }
}

extension Ingress {
  package var effects: [StackEffect] { [.ingress(self)] }
}

extension ProvidedService {
  fileprivate var effects: [StackEffect] { (networks + aliases.map(\.network)).map { .network($0) } }
}
