extension Service {
  /// The key in `deploy.labels` with which anonymous volumes end with their task.
  public static let disposableVolumesLabel = ServiceLabel.disposableVolumes.rawValue

  public var hasDisposableVolumes: Bool { labels[Self.disposableVolumesLabel] == "true" }
}

extension ServiceState {
  /// Whether the service's tasks continue with the anonymous volumes of their predecessors.
  public var passesOnVolumes: Bool { !isJob && !specification.hasDisposableVolumes }

  /// Whether the service is a single `stop-first` replica, whose anonymous volumes may be the only copy of
  /// its data.
  public var reliesOnOwnVolumes: Bool {
    specification.isSingle && specification.update.order == .stopFirst && passesOnVolumes
  }

  public func data(ofSlot slot: Int) -> SlotData? { slotData.first { $0.slot == slot } }

  /// Whether a volume was made for this service, and not for a removed one of the same name.
  public func owns(_ volume: AnonymousVolume) -> Bool { volume.task.placedAt >= createdAt }

  /// Whether no later task of the volume's slot is known to have worked with another volume.
  public func isCurrent(_ volume: AnonymousVolume, on node: String) -> Bool {
    guard owns(volume), !volume.isSuperseded else { return false }
    guard specification.mode != .global, let data = data(ofSlot: volume.slot) else { return true }
    return data.node == node && volume.task >= data.task || volume.task.placedAt > data.index
  }
}

extension TaskTemplate {
  /// Whether something other than an anonymous volume is mounted at a normalized path.
  public func hasOwnMount(at target: String) -> Bool {
    mounts.contains { !$0.isAnonymousVolume && AnonymousVolume.normalized($0.target) == target }
      || temporaryFilesystems.contains {
        AnonymousVolume.normalized(String($0.prefix { $0 != ":" })) == target
      }
  }
}

extension Mount {
  public var isAnonymousVolume: Bool { if case .volume = kind { source.isEmpty } else { false } }
}

extension TaskLaunch {
  /// The volumes of `inheritableVolumes` at whose paths the container would otherwise get a fresh anonymous
  /// volume.
  ///
  /// - Parameter imageVolumes: the paths that the image declares with `VOLUME`.
  public func inheritedVolumes(imageVolumes: [String]) -> [AnonymousVolume] {
    let targets = (imageVolumes + template.mounts.filter(\.isAnonymousVolume).map(\.target))
      .map(AnonymousVolume.normalized)
    return inheritableVolumes.filter { targets.contains($0.target) && !template.hasOwnMount(at: $0.target) }
  }
}
