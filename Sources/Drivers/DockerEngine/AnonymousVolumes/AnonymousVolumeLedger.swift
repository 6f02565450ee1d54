internal import Cluster
internal import Foundation
internal import Logging
internal import NIOPosix
internal import Support
internal import WireFormat

/// The anonymous volumes of this node's tasks. Docker cannot label an existing volume, and forgets its container, so they
/// are listed in a file. Losing the file deletes nothing: the kept volumes then stay in Docker, unlisted.
///
/// The actor guards the entries and the file, and reports each change before the call that made it returns.
actor AnonymousVolumeLedger {
  /// The facts about a volume that only the driver needs.
  struct Storage: Codable, Hashable {
    /// Docker's ID of the container that has the volume, or had it last.
    var container: String
    var directory: String
    /// The copy of the image's files, or nil once the volume counts as written.
    var imageCopy: ImageCopy?
  }

  private struct Entry: Codable {
    /// The `AnonymousVolume` in the wire format.
    var volume: Data
    var storage: Storage
  }

  /// The share of a core that the search for writes may take for one volume is the inverse of this.
  private static let pausePerReadingTime = 1_000

  private let file: String?
  private let logger: Logger
  private(set) var volumes: [AnonymousVolume] = []
  /// The volumes' storage, by the volume's name.
  private(set) var storage: [String: Storage] = [:]
  private var nextReading: [String: ContinuousClock.Instant] = [:]
  /// How the containers ended that this process is removing. The watch may see first that one is gone.
  private var ends: [String: AnonymousVolume.TaskEnd] = [:]
  /// The last containers that were released. An inspection from before their removal may still arrive.
  private var released: [String] = []
  private var report: (@Sendable (Observation) -> Void)?
  private var saved: (volumes: [AnonymousVolume], storage: [String: Storage]) = ([], [:])
  private var reported: [AnonymousVolume] = []

  /// - Parameter file: nil keeps the entries in memory only.
  init(file: String?, logger: Logger) {
    self.file = file
    self.logger = logger
    guard let file, let data = FileManager.default.contents(atPath: file) else { return }
    do {
      let entries = try JSONDecoder().decode([Entry].self, from: data)
      let volumes = try entries.map { try AnonymousVolume(decoding: Array($0.volume)) }
      let storage = Dictionary(zip(volumes.map(\.name), entries.map(\.storage))) { _, last in last }
      self.volumes = volumes
      self.storage = storage
      saved = (volumes, storage)
    } catch {
      logger.warning(
        "the list of anonymous volumes is damaged; the kept ones stay in Docker, and are not passed on",
        metadata: ["file": "\(file)"])
    }
  }

  func publish(to report: @escaping @Sendable (Observation) -> Void) {
    self.report = report
    reported = []
    commit()
  }

  /// The containers that have a volume, as far as the ledger knows.
  var containers: Set<String> {
    Set(volumes.filter { !$0.isKept }.compactMap { storage[$0.name]?.container })
  }

  func isKept(_ name: String) -> Bool { volumes.contains { $0.name == name && $0.isKept } }

  /// Notes that a container has a volume. A late call for a container that has released it changes nothing.
  func noteMounted(_ volume: AnonymousVolume, in given: Storage) {
    guard !released.contains(given.container) else { return }
    defer { commit() }
    guard let known = storage[volume.name] else {
      var volume = volume
      volume.isWritten = given.imageCopy == nil
      volumes.noteMounted(volume)
      storage[volume.name] = given
      return
    }
    if known.container != given.container {
      volumes.noteMounted(volume)
      storage[volume.name]?.container = given.container
    } else if known.imageCopy?.containerStarted == nil {
      storage[volume.name]?.imageCopy?.containerStarted = given.imageCopy?.containerStarted
    }
  }

  func noteEnd(_ end: AnonymousVolume.TaskEnd, of container: String) {
    if containers.contains(container) { ends[container] = end }
  }

  /// Keeps the volumes of a container that is gone.
  func release(container: String) async {
    guard containers.contains(container) else { return }
    released = released.suffix(63) + [container]
    let end = ends[container]
    defer { ends[container] = nil }
    for volume in volumes where !volume.isKept && storage[volume.name]?.container == container {
      let mayHaveRunUnseen = end == nil && storage[volume.name]?.imageCopy?.containerStarted == nil
      let isWritten = mayHaveRunUnseen ? true : await isWritten(volume.name)
      guard storage[volume.name]?.container == container else { continue }
      if isWritten { storage[volume.name]?.imageCopy = nil }
      volumes.noteReleased(
        volume.name, isWritten: isWritten, after: end,
        atMilliseconds: Int64(Date().timeIntervalSince1970 * 1_000))
    }
    commit()
  }

  func forget(_ names: [String]) {
    guard names.contains(where: { storage[$0] != nil }) else { return }
    volumes.removeAll { names.contains($0.name) }
    for name in names {
      storage[name] = nil
      nextReading[name] = nil
    }
    commit()
  }

  /// Looks for first writes to the volumes of started containers, in large volumes less often. Returns whether one of them
  /// is still unwritten.
  func findWrites() async -> Bool {
    var remains = false
    for volume in volumes where !volume.isKept && storage[volume.name]?.imageCopy?.containerStarted != nil {
      let start = ContinuousClock.now
      if nextReading[volume.name] ?? start > start {
        remains = true
      } else if await isWritten(volume.name),
        let place = volumes.firstIndex(where: { $0.name == volume.name })
      {
        volumes[place].isWritten = true
        storage[volume.name]?.imageCopy = nil
        commit()
      } else {
        remains = true
      }
    }
    return remains
  }

  private func isWritten(_ name: String) async -> Bool {
    guard let known = storage[name], let copy = known.imageCopy else { return true }
    // The pool fails only when it is shut down, and the answer is then unknown.
    let result = try? await NIOThreadPool.singleton.runIfActive {
      let start = ContinuousClock.now
      return (isIntact: copy.isIntact(in: known.directory), time: ContinuousClock.now - start)
    }
    guard let result else { return true }
    if storage[name] != nil {
      nextReading[name] = .now + min(result.time * Self.pausePerReadingTime, .seconds(600))
    }
    return !result.isIntact
  }

  private func commit() {
    if let file, saved != (volumes, storage) {
      do {
        let entries = volumes.compactMap { volume in
          storage[volume.name].map { Entry(volume: Data(volume.encoded()), storage: $0) }
        }
        try AtomicFile(file).write(Array(try JSONEncoder().encode(entries)), mode: 0o600)
        saved = (volumes, storage)
      } catch {
        // A full disk must not keep a container from being removed. The next change tries again.
        logger.warning(
          "cannot save the list of anonymous volumes", metadata: ["file": "\(file)", "reason": "\(error)"])
      }
    }
    guard let report, reported != volumes else { return }
    reported = volumes
    report(.anonymousVolumes(volumes))
  }
}
