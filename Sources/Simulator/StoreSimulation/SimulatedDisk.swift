import Glibc
import Simulation

/// An in-memory disk with one directory. A power cut may lose unsynced changes, and a fault can be injected
/// at any call.
///
/// Used by one thread at a time.
package final class SimulatedDisk: @unchecked Sendable {
  /// The file behind a name.
  final class Inode {
    let name: String
    var content = FileContent()

    init(_ name: String) { self.name = name }
  }

  package static let directory = "/store"
  package static let database = directory + "/raft.sqlite"
  package static let writeAheadLog = directory + "/raft.sqlite-wal"
  package static let acknowledged = directory + "/raft.acknowledged"

  /// Draws the changes that survive.
  var random: RandomSource
  /// The program's source of random bits.
  var bits: RandomSource
  var names: [String: Inode] = [:]
  /// The durable directory entries.
  var syncedNames: [String: Inode] = [:]
  var descriptors: [Inode?] = []
  private let directoryNode = Inode("directory")

  /// The next fault to inject.
  package var fault: DiskFault?
  /// The fault that hit the current process.
  var injected: DiskFault.Kind?
  var injectedCall: DiskCall?
  /// The process is gone: nothing that it still asks for has any effect.
  var isDead = false
  var isFull = false
  /// The call that goes on to fail.
  var failing: DiskCall?
  /// The latest reason of a failure, as SQLite asks for it.
  private(set) var lastError: CInt = 0
  /// Receives each call that has an effect, and each fault, for the trace.
  var listener: ((String) -> Void)?

  package init(seed: UInt64) {
    random = RandomSource(seed: seed)
    bits = RandomSource(seed: ~seed)
  }

  // MARK: The calls of a program

  package func exists(_ path: String) -> Bool { path == SimulatedDisk.directory || names[path] != nil }

  func length(of path: String) -> Int { names[path]?.content.written.count ?? 0 }

  package func open(_ path: String, creating: Bool) throws(DiskFailure) -> CInt {
    if path == SimulatedDisk.directory { return descriptor(of: directoryNode) }
    let found = names[path]
    if found == nil, !creating { throw failure(ENOENT) }
    let node = found ?? Inode(path)
    let fails = try meets(.open, path, growing: found == nil)
    if fails?.hasEffect ?? true { names[path] = node }
    if let fails { throw failure(fails) }
    return descriptor(of: node)
  }

  /// A file without a name, which goes with its descriptor.
  func openUnnamed() -> CInt { descriptor(of: Inode("unnamed")) }

  func close(_ descriptor: CInt) { descriptors[Int(descriptor)] = nil }

  func size(of descriptor: CInt) -> Int { node(descriptor).content.written.count }

  /// The bytes that are there.
  package func read(_ descriptor: CInt, count: Int, at offset: Int) throws(DiskFailure) -> ArraySlice<UInt8> {
    if let fails = try meets(.read, node(descriptor).name) { throw failure(fails) }
    let bytes = node(descriptor).content.written
    let start = min(offset, bytes.count)
    return bytes[start..<min(start + count, bytes.count)]
  }

  package func write(_ descriptor: CInt, _ bytes: [UInt8], at offset: Int) throws(DiskFailure) {
    let node = node(descriptor)
    guard
      let fails = try meets(
        .write, node.name, growing: offset + bytes.count > node.content.written.count,
        detail: "bytes \(offset) to \(offset + bytes.count)")
    else {
      return node.content.write(bytes, at: offset)
    }
    if fails.hasEffect {
      // No more than whole sectors: a call that fails has written up to a block's end.
      let end = (offset + random.int(0...bytes.count)) / FileContent.sector * FileContent.sector
      let part = fails.kind.endsProcess ? bytes : Array(bytes.prefix(max(0, end - offset)))
      if !part.isEmpty { node.content.write(part, at: offset) }
    }
    throw failure(fails)
  }

  package func truncate(_ descriptor: CInt, to size: Int) throws(DiskFailure) {
    let fails = try meets(.truncate, node(descriptor).name, detail: "to \(size)")
    if fails?.hasEffect ?? true { node(descriptor).content.resize(to: size) }
    if let fails { throw failure(fails) }
  }

  package func sync(_ descriptor: CInt) throws(DiskFailure) {
    let node = node(descriptor)
    let fails = try meets(.sync, node.name)
    if let fails, !(fails.kind.endsProcess && fails.hasEffect) {
      if !fails.kind.endsProcess { node.content.failSync(&random) }
      throw failure(fails)
    }
    if node === directoryNode { syncedNames = names } else { node.content.sync() }
    if let fails { throw failure(fails) }
  }

  package func syncDirectory() throws(DiskFailure) {
    let directory = descriptor(of: directoryNode)
    defer { close(directory) }
    try sync(directory)
  }

  package func delete(_ path: String) throws(DiskFailure) {
    guard names[path] != nil else { throw failure(ENOENT) }
    let fails = try meets(.delete, path)
    if fails?.hasEffect ?? true { names[path] = nil }
    if let fails { throw failure(fails) }
  }

  private func descriptor(of node: Inode) -> CInt {
    if let free = descriptors.firstIndex(where: { $0 == nil }) {
      descriptors[free] = node
      return CInt(free)
    }
    descriptors.append(node)
    return CInt(descriptors.count - 1)
  }

  private func node(_ descriptor: CInt) -> Inode {
    guard let node = descriptors[Int(descriptor)] else { preconditionFailure("a closed file is used") }
    return node
  }

  /// The fault that hits the call; nil if it succeeds.
  private func meets(
    _ call: DiskCall, _ name: String, growing: Bool = false, detail: @autoclosure () -> String = ""
  ) throws(DiskFailure) -> DiskFault? {
    if isDead { throw failure(EIO) }
    if call != .read { listener?("  \(call) \(name) \(detail())") }
    if isFull, growing { throw failure(ENOSPC) }
    if failing == call { throw failure(EIO) }
    guard var fault, fault.applies(to: call, growing: growing) else { return nil }
    guard fault.callsLeft == 0 else {
      fault.callsLeft -= 1
      self.fault = fault
      return nil
    }
    self.fault = nil
    injected = fault.kind
    injectedCall = call
    listener?("  \(fault.kind.rawValue) at \(call) \(name)")
    isDead = fault.kind.endsProcess
    isFull = fault.kind == .full
    if fault.lasts, !isDead, !isFull { failing = call }
    return fault
  }

  private func failure(_ fault: DiskFault) -> DiskFailure { failure(fault.kind == .full ? ENOSPC : EIO) }

  private func failure(_ code: CInt) -> DiskFailure {
    lastError = code
    return DiskFailure(code: code)
  }
}
