internal import CMount
internal import Cluster
internal import Dispatch
internal import Glibc
internal import Guards
internal import Support
internal import Synchronization

/// The keeper's two threads that ask the file system, and so may block.
///
/// One sends a request that JuiceFS answers from memory, and then beats: without beats the mount hangs. The other looks
/// up the volume's directory, which needs the database: without its answers the mount waits.
final class MountProbe: Sendable {
  /// The probe's links to the rest of the keeper.
  struct Keeper: Sendable {
    /// Why the relay cannot reach the database; nil if it can, or has not tried.
    var obstacle: @Sendable () -> FailureText?
    /// Whether a signal has stopped JuiceFS. Before it has mounted, no request can show that.
    var isProgramStopped: @Sendable () -> Bool
    /// Called in each round in which the mount waits for its database, with the number of such rounds in a row.
    var didWait: @Sendable (Int) -> Void
    var end: @Sendable (FailureText) -> Void
  }

  private static let round = Duration.seconds(1)
  /// Tasks or a fill wait for the next change of a mount that is not ready.
  private static let unsettledPause = Duration.milliseconds(100)
  private static let roundsBetweenLookups = 5
  /// A lookup that takes this long waits for the database.
  private static let slowLookupRounds = 3

  private struct Guarded {
    var isAttached = false
    /// The result of the last lookup.
    var found = InstanceDirectory.Status()
    /// The rounds since the running lookup began; nil if none runs.
    var lookupRounds: Int?
    var written: InstanceDirectory.Status?
  }

  private let directory: InstanceDirectory
  private let keeper: Keeper
  private let guarded = Mutex(Guarded())
  private let lookupDue = Bell()

  init(_ directory: InstanceDirectory, keeper: Keeper) {
    self.directory = directory
    self.keeper = keeper
  }

  /// Whether JuiceFS has ever mounted.
  var wasAttached: Bool { guarded.withLock { $0.isAttached } }

  /// The threads run until the process ends.
  func start() {
    DispatchQueue(label: "mount.beats").async { self.beatForever() }
    DispatchQueue(label: "mount.lookups").async { self.lookUpForever() }
  }

  private func beatForever() {
    raiseThreadPriority()
    let timer = Bell()
    var waitingRounds = 0
    while true {
      if !GuardProcess.isOwn(directory.path) { keeper.end("its directory was removed") }
      let condition = publish()
      waitingRounds = condition == .waiting ? waitingRounds + 1 : 0
      if waitingRounds > 0 { keeper.didWait(waitingRounds) }
      if usedBytes() != nil || !keeper.isProgramStopped() { directory.beat() }
      if keeper.obstacle() != nil { lookupDue.ring() }
      timer.wait(atMost: Self.round)
      guarded.withLock { $0.lookupRounds = $0.lookupRounds.map { $0 + 1 } }
    }
  }

  private func lookUpForever() {
    while true {
      if usedBytes() != nil { lookUp() }
      let isReady = publish() == .ready
      lookupDue.wait(atMost: isReady ? Self.round * Self.roundsBetweenLookups : Self.unsettledPause)
    }
  }

  private func lookUp() {
    guarded.withLock { $0.lookupRounds = 0 }
    var file = stat()
    let code = lstat("\(directory.root)/\(SharedDirectory.volume)", &file) == 0 ? 0 : errno
    // The bare mount point lacks the directory too, and must not be taken for an empty file system.
    guard let used = usedBytes() else { return }
    var found = InstanceDirectory.Status(condition: code == 0 ? .ready : .unfilled)
    if code != 0, code != ENOENT {
      found.condition = .waiting
      found.message = "a lookup has failed: \(String(cString: strerror(code)))"
    }
    guarded.withLock { guarded in
      // JuiceFS answers 0 until it has read its counter. Even an empty volume's directory has a size.
      found.usedBytes = used > 0 ? used : guarded.found.usedBytes
      guarded.found = found
      guarded.lookupRounds = nil
    }
  }

  /// The used bytes, or nil unless JuiceFS has answered. With `--fast-statfs` it needs no database for that.
  private func usedBytes() -> Int64? {
    // Read first, because the other thread may find the mount right after this one has missed it.
    let wasAttached = wasAttached
    var used: Int64 = 0
    let result = tercet_fuse_usage(directory.root, &used)
    if result == 1 {
      guarded.withLock { $0.isAttached = true }
      return used
    }
    if result < 0 {
      keeper.end("its mount point does not answer: \(String(cString: strerror(errno)))")
    } else if wasAttached {
      keeper.end("another program has unmounted it")
    }
    return nil
  }

  /// Writes the status if it has changed.
  private func publish() -> MountObservation.Condition {
    let obstacle = keeper.obstacle()
    return guarded.withLock { guarded in
      var status = guarded.found
      let isSlow = guarded.lookupRounds ?? 0 >= Self.slowLookupRounds
      if isSlow, status.condition != .starting { status.condition = .waiting }
      if let obstacle, status.condition == .starting || status.condition == .waiting {
        status.message = obstacle
      }
      // The next round repeats a write that fails.
      if status != guarded.written, (try? directory.write(status)) != nil { guarded.written = status }
      return status.condition
    }
  }
}
