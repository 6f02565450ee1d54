internal import Cluster
internal import Glibc
internal import Guards
internal import Support

/// The directory of one mount instance, which only root can enter. It is in memory, and tercetd and the keeper talk
/// only through its files.
///
///     record    what to mount, with the password; tercetd writes it
///     guard     the lock that the running keeper holds
///     status    the keeper's findings; its modification time is the keeper's heartbeat
///     failure   why the instance has ended; the first writer wins
///     log       JuiceFS's output, with `log.1` before it
///     cache     a link to the cache on the disk
///     root/     the mount point
///
/// The relay's socket is there too.
struct InstanceDirectory: Hashable, Sendable {
  let path: String

  var instance: String { String(path.split(separator: "/").last ?? "") }
  /// Only the keeper may look at this path or below it: any call there can wait for the file system.
  var root: String { path + "/root" }
  var log: String { path + "/log" }
  var cacheLink: String { path + "/cache" }
  var keeper: pid_t? { GuardProcess.running(in: path) }

  // MARK: The record

  struct Record: Hashable, Sendable {
    var mount: SharedMount
    var cluster: String
    /// The kernel's ID of the boot in which the instance began.
    var boot: String
    var port: Int
    /// The path of `juicefs`.
    var program: String
    var cache: String
  }

  /// The instance's record, or nil if it is missing or incomplete.
  var record: Record? {
    let lines = KeyedLines(file: path + "/record")
    guard let source = lines["source"], let generation = lines["generation"].flatMap({ UInt64($0) }),
      let address = lines["address"], let port = lines["port"].flatMap({ Int($0) }),
      let database = lines["database"], let login = lines["login"], let password = lines["password"],
      let cluster = lines["cluster"], let boot = lines["boot"], let program = lines["program"],
      let cache = lines["cache"]
    else { return nil }
    let mount = SharedMount(
      id: SharedMount.ID(source: source, generation: generation), address: address,
      store: FileStore(name: database, login: login, password: password))
    return Record(mount: mount, cluster: cluster, boot: boot, port: port, program: program, cache: cache)
  }

  func write(_ record: Record) throws(AtomicFile.Failure) {
    var lines = KeyedLines()
    lines["source"] = record.mount.id.source
    lines["generation"] = "\(record.mount.id.generation)"
    lines["address"] = record.mount.address
    lines["port"] = "\(record.port)"
    lines["database"] = record.mount.store.name
    lines["login"] = record.mount.store.login
    lines["password"] = record.mount.store.password
    lines["cluster"] = record.cluster
    lines["boot"] = record.boot
    lines["program"] = record.program
    lines["cache"] = record.cache
    try lines.write(to: path + "/record")
  }

  // MARK: The status

  struct Status: Hashable, Sendable {
    /// The condition is never `failed`: see `failure`.
    var condition = MountObservation.Condition.starting
    var message: FailureText = ""
    var usedBytes: Int64?
  }

  var status: Status {
    let lines = KeyedLines(file: path + "/status")
    let condition = lines["condition"].flatMap { UInt64($0) }.flatMap(MountObservation.Condition.init)
    return Status(
      condition: condition ?? .starting, message: FailureText(lines["message"] ?? ""),
      usedBytes: lines["used"].flatMap { Int64($0) })
  }

  func write(_ status: Status) throws(AtomicFile.Failure) {
    var lines = KeyedLines()
    lines["condition"] = "\(status.condition.rawValue)"
    lines["message"] = status.message.encoded
    lines["used"] = status.usedBytes.map { "\($0)" }
    try lines.write(to: path + "/status")
  }

  /// A beat needs no space, so a full /run does not make the mount look hung.
  func beat() { utimensat(AT_FDCWD, path + "/status", nil, 0) }

  /// A number that changes with each beat. Only the change counts, so the wall clock may jump.
  var heartbeat: Int {
    var file = stat()
    guard stat(path + "/status", &file) == 0 else { return 0 }
    return file.st_mtim.tv_sec &* 1_000_000_000 &+ file.st_mtim.tv_nsec
  }

  // MARK: The failure

  var failure: FailureText? { KeyedLines(file: path + "/failure")["message"].map { FailureText($0) } }

  func recordFailure(_ message: FailureText) {
    var lines = KeyedLines()
    lines["message"] = message.encoded
    // An earlier failure is the cause. Without any record, the end of the keeper shows the failure.
    try? lines.write(to: path + "/failure", replacing: false)
  }
}
