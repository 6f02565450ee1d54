import Cluster
import Timing

// MARK: Stack files

extension ExampleStack {
  /// A second stack that mounts the example's shared volumes.
  static let gallery = "gallery"
  /// The keys of the store's volume, and of the volume that only the gallery mounts.
  static let storeKey = "data"
  static let galleryKey = "thumbs"

  /// A service with both volumes, and a job with the store's.
  static var galleryStack: Stack {
    let viewer = VolumeLayout.Member(name: "viewer", uses: [storeKey, galleryKey].map { .init(volume: $0) })
    let job = VolumeLayout.Member(name: "resize", uses: [.init(volume: storeKey)], isJob: true)
    // As with `external: true`, the sources have the name of the example stack.
    var stack = VolumeLayout(members: [job, viewer]).stack(named: web.stack)
    stack.name = gallery
    return stack
  }

  /// The staging stack's volume has the key of the store's, so a copy of the database brings the store's
  /// files.
  static func sharingStagingStack(zones: [String]) -> Stack {
    let app = VolumeLayout.Member(name: "app", uses: [.init(volume: storeKey)], replicas: 2)
    var stack = stagingStack(zones: zones)
    stack.services = VolumeLayout(members: [app]).stack(named: staging).services
    stack.databases[0].service = ProvidedService(name: "db")
    stack.share(storeKey, secret: staging)
    return stack
  }
}

extension Stack {
  /// Gives a volume `x-shared` with the stack's database.
  mutating func share(_ key: String, secret: String) {
    var volume = SharedVolumeSpecification(name: key, source: "\(name)_\(key)", database: databases[0].name)
    volume.secret = secret
    sharedVolumes = ((sharedVolumes ?? []).filter { $0.name != key } + [volume]).sorted { $0.name < $1.name }
  }

  /// The store gets a second replica. The database takes over the backups of its volume.
  mutating func shareStore(secret: String) {
    share(ExampleStack.storeKey, secret: secret)
    if volumes != nil { update(database: ExampleStack.database) { $0.backup = BackupSettings.yearly } }
    volumes = nil
    scaleSharedStore()
  }

  mutating func scaleSharedStore() {
    guard (sharedVolumes ?? []).contains(where: { $0.source == ExampleStack.storeVolume }) else { return }
    for place in services.indices where services[place].name == ExampleStack.store.service {
      services[place].mode = .replicated(2)
    }
  }
}

// MARK: Requests

extension ClusterSimulation {
  /// Returns the requests' tokens, or none if there is nothing to ask for.
  mutating func operate(_ request: SharingRequest, via index: Int) -> [UInt64] {
    guard sharing.isActive else { return [] }
    let stack = ExampleStack.web.stack
    // The operator API draws a secret for each deploy.
    let secret = "secret-\(events)"
    switch request {
    case .share: return redeploy(stack, via: index) { $0.shareStore(secret: secret) }
    case .attach:
      let tokens = redeploy(stack, via: index) { $0.share(ExampleStack.galleryKey, secret: secret) }
      for token in tokens { follow(token, with: [.deploy(ExampleStack.galleryStack)], at: index) }
      return tokens
    case .detach:
      guard var file = desk.files[stack] else { return [] }
      let kept = (file.sharedVolumes ?? []).filter { $0.name != ExampleStack.galleryKey }
      file.sharedVolumes = kept.isEmpty ? nil : kept
      desk.files[stack] = file
      return [submit(.remove(stack: ExampleStack.gallery), to: index)] + redeploy(stack, via: index) { _ in }
    case .delete:
      return [submit(.volume(.shared(source: "\(stack)_\(ExampleStack.galleryKey)", .delete)), to: index)]
    case .restoreBefore:
      guard let published = sharing.publishedMilliseconds else { return [] }
      var restore = BackupRequest(.restore)
      restore.targetMilliseconds = published - 1_000
      return [submit(.backup(ExampleStack.database, .begin(restore)), to: index)]
    }
  }
}
