public import Raft
public import WireFormat

/// The node on which a slot's task has last served with a written anonymous volume.
///
/// It pins nothing. It is in the log so that a node that was away learns that its own volumes of the slot are stale.
public struct SlotData: Hashable, Sendable {
  public var slot: Int
  public var node: String
  /// The task that served when this was recorded. Its successors on the node continue its data.
  public var task: TaskID
  /// The entry that recorded this.
  public var index: Index
  /// The node that the slot has left, for as long as that may keep a volume of the slot.
  public var formerNode: String?
}

extension SlotData: WireRecord {
  public static let blank = Self(slot: 0, node: "", task: TaskID(0), index: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &slot)
    coder.field(2, &node)
    coder.field(3, &task, required: "the task with a slot's data")
    coder.field(4, &index)
    coder.field(5, &formerNode)
  }
}

extension Workloads {
  /// While one task takes over from another, it is open whose data the slot will continue with.
  public func isAloneInSlot(_ task: DesiredTask) -> Bool {
    !tasks.values.contains { $0.slot == task.slot && $0.id != task.id && $0.service == task.service }
  }

  /// Records that a task has its slot's current data.
  mutating func recordSlotData(of id: TaskID, formerNode: String?) -> Outcome {
    guard let task = tasks[id], isAloneInSlot(task) else { return .unchanged }
    let data = SlotData(slot: task.slot, node: task.node, task: id, index: log.index, formerNode: formerNode)
    services.update(task.service) {
      $0.slotData = ($0.slotData.filter { $0.slot != task.slot } + [data]).sorted { $0.slot < $1.slot }
    }
    return .accepted
  }
}
