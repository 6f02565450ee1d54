import Cluster
import Timing

/// The processes of one mount. They outlive their manager, and end with the machine's power.
struct MountModel: Sendable {
  /// The driver takes a mount for failed when it has not answered for this long.
  static let hangNoticedAfter = Duration.seconds(10)

  var mount: SharedMount
  let instance: String
  var condition = MountObservation.Condition.starting
  var hungSince: Instant?
  /// The last acknowledged commit that the mount could read. Its cached blocks and preallocated IDs fit only
  /// data that has it.
  var lastRead: WriteAheadLog.Mark?
  /// When a container or a fill last used the mount, or the present manager first saw it.
  var usedAt: Instant
  var observedInLife: Int

  var source: String { mount.id.source }
  var root: String { "/mounts/\(instance)" }
  /// Whether the mount's processes run.
  var isAlive: Bool { condition != .failed && hungSince == nil }

  var observation: MountObservation {
    var seen = MountObservation(
      id: mount.id, instance: instance, address: mount.address, condition: condition)
    seen.root = root
    if condition == .failed { seen.message = hungSince == nil ? "its process has ended" : "it hangs" }
    return seen
  }
}

/// The mounts of shared volumes on one machine.
struct MountHost: Sendable {
  /// The mounts, by the volume's source.
  var mounts = SmallMap<String, MountModel>()
  /// The lasting fault, if there is one.
  var fault: MountFault?
  /// The mounts that have been started. A reboot does not reset the count, so each instance has its own name.
  var starts = 0
  /// The mounts that the driver has ever reported as ready. Looked up only.
  var reportedReady: Set<SharedMount.ID> = []

  var hasFault: Bool { fault != nil || mounts.values.contains { $0.hungSince != nil } }

  func mount(withInstance instance: String) -> MountModel? { mounts.values.first { $0.instance == instance } }

  /// Whether all of a container's shared volumes can be read and written.
  func serves(_ container: ContainerObservation) -> Bool {
    container.sharedMounts.allSatisfy { instance in
      guard let mount = mount(withInstance: instance) else { return false }
      return mount.isAlive && mount.condition == .ready
    }
  }
}
