internal import Cluster
internal import Foundation
internal import Logging
internal import Support

/// The images that Tercet brought to this node. Docker cannot label an existing image, so they are listed in a file.
/// Losing the file is safe: the images are then never pruned, and copies are made again.
/// The actor guards the entries and the file.
actor ImageLedger {
  /// The command that last gave an image one of its names.
  struct Sender: Codable, Equatable {
    /// The stack of a `deploy --build`; nil for `image push`.
    var stack: String?
  }

  struct Entry: Codable, Equatable {
    /// The references that Tercet gave the image, as `ImageName.canonical`.
    var names: [String]
    /// The node did not have the image before, or Tercet has built it there. Only such an image may be pruned.
    var isFetched: Bool
    var isPushed: Bool
    /// When it arrived or was last seen in use, in seconds since 1970.
    var lastUsed: Double
    /// The `ImageRequest.identities` for which it was copied from another node.
    var copyOf: [String]?
    /// By name.
    var senders: [String: Sender]?
    /// A stack's build ran in this engine, which may keep the build's steps as parent images.
    var isBuiltHere: Bool?

    var isCopy: Bool { isFetched && copyOf != nil }
  }

  private let file: String?
  private let logger: Logger
  /// By image ID.
  private(set) var entries: [String: Entry] = [:]

  /// - Parameter file: nil keeps the entries in memory only.
  init(file: String?, logger: Logger) {
    self.file = file
    self.logger = logger
    guard let file, let data = FileManager.default.contents(atPath: file) else { return }
    do {
      entries = try JSONDecoder().decode([String: Entry].self, from: data)
    } catch {
      logger.warning(
        "the list of fetched images is damaged; they will not be pruned", metadata: ["file": "\(file)"])
    }
  }

  /// The IDs of the copies.
  func copies(of identities: [String]) -> [String] {
    entries.filter { $0.value.copyOf?.contains(where: identities.contains) == true }.keys.sorted()
  }

  func record(_ id: String, name: String, isNew: Bool, isPushed: Bool, copyOf original: String? = nil) {
    guard isNew || isPushed || original != nil || entries[id] != nil else { return }
    var entry = entries[id] ?? Entry(names: [], isFetched: isNew, isPushed: false, lastUsed: 0)
    entry.names = Set(entry.names + [ImageName(name).canonical]).sorted()
    entry.isPushed = entry.isPushed || isPushed
    if let original { entry.copyOf = Set((entry.copyOf ?? []) + [original]).sorted() }
    entry.lastUsed = Date().timeIntervalSince1970
    entries[id] = entry
    save()
  }

  /// An image that Tercet neither fetched nor built needs no entry for an `image push`.
  ///
  /// - Parameter ownNames: the names that a stack's build has given the image. Empty if Tercet may not prune it.
  func record(_ sender: Sender, of id: String, named name: String, ownNames: [String] = []) {
    guard sender.stack != nil || entries[id] != nil else { return }
    var entry = entries[id] ?? Entry(names: [], isFetched: false, isPushed: false, lastUsed: 0)
    entry.senders = (entry.senders ?? [:]).merging([name: sender]) { $1 }
    if !ownNames.isEmpty {
      if !entry.isFetched { entry.isBuiltHere = true }
      entry.names = Set(entry.names + ownNames).sorted()
      entry.isFetched = true
      entry.isPushed = true
    }
    entry.lastUsed = Date().timeIntervalSince1970
    entries[id] = entry
    save()
  }

  func update(used: [String], gone: [String]) {
    guard !used.isEmpty || !gone.isEmpty else { return }
    for id in used { entries[id]?.lastUsed = Date().timeIntervalSince1970 }
    for id in gone { entries[id] = nil }
    save()
  }

  private func save() {
    guard let file else { return }
    do {
      try AtomicFile(file).write(Array(try JSONEncoder().encode(entries)), mode: 0o600)
    } catch {
      logger.warning(
        "cannot save the list of fetched images", metadata: ["file": "\(file)", "error": "\(error)"])
    }
  }
}
