internal import FoundationEssentials
internal import Support
internal import Synchronization

/// The directory that has a cache of blocks for each instance. No instance reads another's cache, so a cache that is
/// deleted late only takes space. The next start of tercetd deletes what stays.
struct MountCaches: Sendable {
  let directory: String

  func path(of instance: String) -> String { "\(directory)/\(instance)" }

  /// A large cache or a stalled disk must not delay the next mount, so a slow deletion goes on in the background.
  func delete(_ instance: String) async {
    let isDone = Atomic(false)
    Task {
      await deleteTrees([path(of: instance)])
      isDone.store(true, ordering: .relaxed)
    }
    _ = try? await waitUntil(every: .milliseconds(5), within: .milliseconds(500)) {
      isDone.load(ordering: .relaxed)
    }
  }

  /// Deletes in the background.
  func deleteAll(except instances: Set<String>) {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    let orphans = names.filter { !instances.contains($0) }.map(path)
    if !orphans.isEmpty { Task { await deleteTrees(orphans) } }
  }
}
