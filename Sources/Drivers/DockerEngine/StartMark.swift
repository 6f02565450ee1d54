internal import Cluster

/// The contents of the file that records that a task was started: `NAME STACK SERVICE SLOT REVISION CONTAINER`.
///
/// Releases up to 95c5fab4 write and read only the first and the last word.
struct StartMark: Hashable {
  let name: String
  let container: String
  /// Nil in a mark of those releases.
  let identity: TaskIdentity?

  static func text(for task: DesiredTask, container: String) -> String {
    "\(task.containerName) \(task.service.stack) \(task.service.service) \(task.slot) \(task.revision) \(container)"
  }

  init(_ text: String) {
    let words = text.split(separator: " ", omittingEmptySubsequences: false).map(String.init)
    name = words.first ?? ""
    container = words.last ?? ""
    if words.count == 6, let slot = Int(words[3]), let revision = UInt64(words[4]) {
      identity = TaskIdentity(
        service: ServiceName(stack: words[1], service: words[2]), slot: slot, revision: revision)
    } else {
      identity = nil
    }
  }

  /// A guess from `STACK_SERVICE.SLOT.TASK`, which has no revision, and is ambiguous if the stack's name has an underscore.
  var identityByName: TaskIdentity {
    let parts = name.split(separator: ".", omittingEmptySubsequences: false).dropLast()
    let names = parts.dropLast().joined(separator: ".").split(separator: "_", maxSplits: 1).map(String.init)
    return TaskIdentity(
      service: ServiceName(stack: names.first ?? "", service: names.last ?? ""),
      slot: parts.last.flatMap { Int($0) } ?? 0, revision: 0)
  }
}
