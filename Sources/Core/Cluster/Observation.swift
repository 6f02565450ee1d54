/// A local driver's observation. Each one replaces the previous one of its kind.
public indirect enum Observation: Hashable, Sendable {
  /// All containers of this cluster on the node, in any condition.
  case containers([ContainerObservation])
  /// The one-off containers that exist on the node or are being created; sorted.
  case oneOffs([TaskID])
  /// The anonymous volumes of the node's tasks, and the kept ones. A container's volumes are observed no later than the
  /// container, and their release no later than the end of `Action.removeTask`. There are none before the first.
  case anonymousVolumes([AnonymousVolume])
  /// The memory limit: see `Report.memoryLimitBytes`.
  case memoryLimit(bytes: Int64)
  case database(DatabaseObservation)
  /// The steps of the node's `VolumePlan`.
  case volumes([VolumeStepReport])
  /// One sighting for each of `VolumePlan.watched` that the node could look at.
  case volumeMarks([VolumeSighting])
  /// All mounts of shared volumes on the node, at most one for each volume; sorted by source. The driver observes the
  /// result of `Action.mount` and `Action.unmount` before the action ends.
  case sharedMounts([MountObservation])
  case cache(CacheObservation)
  case balancer(BalancerObservation)
  case hold(HoldObservation)
  case network(NetworkObservation)
  case outside(OutsideReport)
  case ingress(IngressObservation)
  /// The problems of the machine's programs, which are only reported.
  case host([Problem])
  /// The machine's slow disks, lossy links and lack of processor time, which are only reported.
  case slowness([Problem])
  /// The receivers of alerts that fail or are missing on this manager, which are only reported.
  case receivers([Problem])
  /// The machine shuts down.
  case shutdown
  /// The local service does not answer, so its last observation may be out of date.
  case unavailable(LocalService, reason: FailureText)
}

public enum LocalService: UInt64, Hashable, Sendable {
  case containers = 1
  case databases = 2
  case cache = 3
  case balancer = 4
}
