import Cluster
import Eventually
import Foundation
import Logging
import Synchronization
import Testing
import VolumeStore

/// A directory that stands for a node's Docker engine.
final class DirectoryHost: VolumeHost {
  let root: String
  /// The commands that ran in the service, and the exit code of the next ones.
  let commands = Mutex((ran: [[String]](), code: 0))
  /// The calls for the volume `hung`, which ignore cancellation.
  let hung = Mutex([CheckedContinuation<Void, Never>]())
  let writers = Mutex([VolumeWriter]())
  let users = Mutex([String]())

  init(root: String) { self.root = root }

  func directory(ofVolume storage: Mount, creating: Bool) async throws -> String? {
    if storage.source == "hung" {
      await withCheckedContinuation { call in hung.withLock { $0.append(call) } }
    }
    let path = "\(root)/volumes/\(storage.source)/_data"
    if creating { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) }
    return FileManager.default.fileExists(atPath: path) ? path : nil
  }

  func containers(using storage: Mount, at directory: String, writing: Bool) async throws -> [String] {
    users.withLock { $0 }
  }

  func writers(of storage: Mount, at directory: String) async throws -> [VolumeWriter] {
    writers.withLock { $0 }
  }

  func fetch(_ image: ImageRequest) async -> ActionResult { .done }

  func exec(_ command: [String], in service: ServiceName) async throws -> (code: Int, lastOutput: String) {
    commands.withLock {
      $0.ran.append(command)
      return ($0.code, "output")
    }
  }

  func run(_ launch: TaskLaunch) async throws -> (code: Int, lastOutput: String) {
    try await exec(launch.template.mounts.map(\.source), in: launch.task.service)
  }
}

/// A volume driver with the real restic and rsync. It needs root, as the daemon does.
final class Node: Sendable {
  static let storage = Mount(kind: .volume(driverOptions: []), source: "shop_data", target: "")

  /// On a disk: in a tmpfs, as /tmp may be, every pass reads all files.
  let root = "/var/tmp/tercet-volumes-\(UInt64.random(in: 0 ... .max))"
  let host: DirectoryHost
  let driver: VolumeDriver
  private let reports = Mutex<[VolumeStepReport]>([])
  private let runs = Atomic(0)

  var data: String { root + "/volumes/shop_data/_data" }
  var repository: String { root + "/repository" }

  private init(stallLimit: Swift.Duration) {
    host = DirectoryHost(root: root)
    var logger = Logger(label: "volumes")
    logger.logLevel = .critical
    driver = VolumeDriver(directory: root + "/driver", host: host, stallLimit: stallLimit, logger: logger)
  }

  static func with(stallLimit: Swift.Duration = .seconds(1_800), _ body: (Node) async throws -> Void)
    async throws
  {
    let node = Node(stallLimit: stallLimit)
    defer { try? FileManager.default.removeItem(atPath: node.root) }
    for path in [node.data, node.repository] {
      try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    }
    let observing = Task {
      await node.driver.run { if case .volumes(let seen) = $0 { node.reports.withLock { $0 = seen } } }
    }
    defer { observing.cancel() }
    try await body(node)
    await node.driver.apply(VolumePlan())
    try await eventually("the workspaces are gone") {
      try node.shell("ls ../../../driver/work 2>&- || true").isEmpty
    }
  }

  /// Runs a script in the volume's directory, and returns its output. Foundation's `Process` would not see it end while
  /// another test's server runs that has closed its inherited descriptors, as Varnish does.
  @discardableResult
  func shell(_ script: String) throws -> String {
    let pipe = try #require(popen("set -e; cd \(data); " + script, "re"))
    let output = try FileHandle(fileDescriptor: fileno(pipe)).readToEnd() ?? Data()
    let status = pclose(pipe)
    try #require(status == 0, "\(script)")
    return String(decoding: output, as: UTF8.self).trimmingCharacters(in: .newlines)
  }

  /// Names, types, owners, modes, links, sparseness and content.
  func listing(of directory: String = ".") throws -> String {
    try shell(
      "cd \(directory); find . -printf '%p %y %U:%G %m %l\\n' | sort; find . -type f -printf '%p %n %T@\\n' | sort; "
        + "find . -type f -size +1M -printf '%p %k\\n' | awk '{print $1, $2 < 1000}' | sort; find . -type f -print0 | sort -z | xargs -0r md5sum"
    )
  }

  func perform(
    _ work: VolumeStep.Work, on storage: Mount = Node.storage, token: String, id: String? = nil,
    binding paths: [String] = []
  )
    async throws -> BackupOutcome
  {
    let id = id ?? "\(token)/\(runs.add(1, ordering: .relaxed).newValue)"
    var step = VolumeStep(id: id, token: token, subject: "test", storage: [storage], work: work)
    step.boundPaths = paths
    return try await perform(step)
  }

  func perform(_ step: VolumeStep) async throws -> BackupOutcome {
    await begin(step)
    try await eventually("step \(step.id) ends", within: .seconds(180)) { outcome(of: step) != nil }
    return try #require(outcome(of: step))
  }

  /// Cancels every other step.
  func begin(_ step: VolumeStep) async {
    var plan = VolumePlan()
    plan.steps = [step]
    plan.tokens = [step.token]
    await driver.apply(plan)
  }

  func outcome(of step: VolumeStep) -> BackupOutcome? {
    reports.withLock { $0.first { $0.id == step.id }?.outcome }
  }

  func job(_ kind: BackupRequest.Kind, _ change: (inout RunWork<VolumeSpecification>) -> Void = { _ in })
    throws
    -> VolumeJob
  {
    var settings = BackupSettings(repository: repository, schedule: try Schedule("@daily"))
    settings.passphrase = "the passphrase"
    settings.stanza = "data-1"
    var run = RunWork(
      token: "run-\(runs.add(1, ordering: .relaxed).newValue)", request: BackupRequest(kind),
      specification: VolumeSpecification(name: "data", source: "shop_data", backup: settings))
    run.ownsRepository = true
    run.owners = [BackupOwner(cluster: "c1", stanzas: ["data-1"])]
    change(&run)
    var job = VolumeJob(stack: "shop", run: run)
    job.service = ServiceName(stack: "shop", service: "web")
    return job
  }

  func backUp(_ change: (inout RunWork<VolumeSpecification>) -> Void = { _ in }) async throws -> BackupOutcome
  {
    let job = try job(.backup, change)
    return try await perform(.backUp(job, .whole), token: job.run.token)
  }

  /// Restores beside the volume on a node without restic's cache.
  func restoreAnew(_ change: (inout VolumeJob) -> Void = { _ in }) async throws -> (
    outcome: BackupOutcome, path: String
  ) {
    try shell("rm -rf \(root)/driver/cache")
    var job = try job(.restore) { $0.request.copy = "" }
    change(&job)
    return (try await perform(.restore(job), token: job.run.token), "\(data).restored-\(job.run.token)")
  }

  func labels() async throws -> [String] {
    try await driver.backups(of: try job(.backup).run.specification, inStack: "shop", within: .seconds(7))
      .map(\.label)
  }
}

/// Files of every kind that a copy has to keep.
let oddFiles = """
  mkdir -p d/empty; echo a > d/a; ln d/a hard; ln -s /etc/passwd link; mkfifo pipe; truncate -s 30M sparse
  echo end >> sparse; chown 500:501 . d d/a; chmod 2750 .; chmod 4755 d/a
  """

/// A file that is written through a shared memory mapping.
final class MappedFile {
  private let page: UnsafeMutableRawPointer

  init(_ path: String) throws {
    let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    defer { close(file) }
    try #require(ftruncate(file, 1) == 0)
    page = try #require(mmap(nil, 1, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0))
  }

  deinit { munmap(page, 1) }

  func write(_ letter: Unicode.Scalar) { page.storeBytes(of: UInt8(ascii: letter), as: UInt8.self) }
}
