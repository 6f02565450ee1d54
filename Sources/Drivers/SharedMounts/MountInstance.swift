internal import Cluster
internal import Guards

/// The driver's memory of one instance, which turns the files in its directory into an observation.
struct MountInstance {
  /// The keeper beats once a second.
  private static let silentRoundLimit = 10

  let directory: InstanceDirectory
  var record: InstanceDirectory.Record
  /// An orderly unmount is no failure, so the last observation stands until the instance is gone.
  var isUnmounting = false
  private(set) var observation: MountObservation
  private var heartbeat = 0
  private var silentRounds = 0
  private let keeperEnd: ProcessEnd?

  init(
    _ directory: InstanceDirectory, record: InstanceDirectory.Record,
    onKeeperEnd: @escaping @Sendable () -> Void
  ) {
    self.directory = directory
    self.record = record
    observation = MountObservation(
      id: record.mount.id, instance: directory.instance, address: record.mount.address, condition: .starting)
    observation.root = directory.root
    keeperEnd = directory.keeper.flatMap { ProcessEnd(of: $0, then: onKeeperEnd) }
  }

  /// Whether tasks or a fill wait for the instance's next change.
  var isUnsettled: Bool { observation.condition != .ready && observation.condition != .failed }

  mutating func refresh() {
    guard !isUnmounting, observation.condition != .failed else { return }
    observation.address = record.mount.address
    // A keeper records its failure before it ends, so the lock is read first.
    let hasKeeper = directory.keeper != nil
    if let failure = directory.failure ?? (hasKeeper ? nil : "its process tercet-mount has ended") {
      return fail(failure)
    }
    let status = directory.status
    observation.condition = status.condition
    observation.message = status.message
    observation.usedBytes = status.usedBytes
  }

  /// Call this about once a second. Rounds are counted in place of time, because a pause of the whole machine
  /// stops the keeper too.
  mutating func countRound() {
    guard !isUnmounting, observation.condition != .failed else { return }
    let latest = directory.heartbeat
    silentRounds = latest == heartbeat ? silentRounds + 1 : 0
    heartbeat = latest
    if silentRounds >= Self.silentRoundLimit {
      fail("its processes have not answered for \(Self.silentRoundLimit) s")
    }
  }

  /// The failure is recorded, so that it also holds for the next tercetd if the processes wake up.
  mutating func fail(_ message: FailureText) {
    directory.recordFailure(message)
    observation.condition = .failed
    observation.message = message
  }
}
