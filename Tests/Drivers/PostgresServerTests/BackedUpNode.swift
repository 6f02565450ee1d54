import Cluster
import Glibc
import PostgresServer

/// A primary that archives into a directory with the real pgBackRest.
struct BackedUpNode {
  let node: Node
  let repository: String
  let specification: DatabaseSpecification

  /// Runs a test on a database with the table `notes` and one backup.
  static func run(_ test: (BackedUpNode) async throws -> Void) async throws {
    try await Lab.run { lab in
      let repository = lab.directory + "/repository"
      try Directory.make(repository, mode: 0o700, owner: Tools.owner(user: Lab.user))
      var specification = lab.a.specification
      specification.backup = BackupSettings(repository: repository, schedule: try Schedule("@yearly"))
      specification.backup!.stanza = "shop-1"
      specification.backup!.retention = 1
      specification.backup?.isRetentionInDays = false
      let site = BackedUpNode(node: lab.a, repository: repository, specification: specification)
      try await site.start(epoch: 1)
      // The script lies in the manager's directory on a tmpfs.
      let script = try site.query("SHOW archive_command")[0].split(separator: " ")[1]
      defer { try? Directory.remove("/" + script.split(separator: "/").dropLast(2).joined(separator: "/")) }
      try site.query("CREATE TABLE notes (id serial, text text)")
      try await site.succeed(BackupRequest(.backup))
      try await test(site)
    }
  }

  private func start(epoch: UInt64, seed: String? = nil) async throws {
    var specification = specification
    // Restored data has no stanza until its first backup.
    if seed != nil { specification.backup?.stanza = nil }
    var action = DatabaseAction(
      specification: specification, epoch: epoch, systemIdentifier: nil, step: .initialize,
      members: [.init(node: "a", address: "127.0.0.1")], keepsFormerData: false)
    action.seed = seed
    if let failure = await node.driver.perform(action).failure { throw LabError(failure) }
  }

  /// As the superuser. Returns the first column.
  @discardableResult
  func query(_ statements: String..., in database: String = "shop") throws -> [String] {
    guard let server = ServerProcess.running(in: node.directory.data) else {
      throw LabError("no server runs")
    }
    let connection = try Connection(to: server, database: database, within: .seconds(30))
    _ = try connection.query("SET search_path = public", within: .seconds(30))
    return try statements.map { try connection.query($0, within: .seconds(60)) }.last?.compactMap { $0[0] }
      ?? []
  }

  func note(_ text: String) throws { try query("INSERT INTO notes (text) VALUES ('\(text)')") }
  var notes: [String] { get throws { try query("SELECT text FROM notes ORDER BY id") } }

  /// A time after all commits so far, and before any later one. The first call must wait for the backup's second to end.
  func now(after seconds: Double = 0.01) throws -> Int64 {
    let time = try query(
      "SELECT pg_sleep(\(seconds))",
      "SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint, pg_sleep(0.01)")
    return Int64(time[0]) ?? 0
  }

  /// Carries out a run. Restored data stays under the returned token until the next one.
  func perform(_ request: BackupRequest) async throws -> (outcome: BackupOutcome, token: String) {
    let token = "run\(UInt32.random(in: 0 ... .max))"
    var work = BackupWork(token: token, request: request, specification: specification)
    // The database is its own copy's target. A source without a repository is read from its server.
    if let source = request.source {
      work.target = specification
      work.hasSourceServer = true
      work.specification.backup = source.repository
    }
    var archive = ArchiveWork(database: "shop", settings: specification.backup!)
    archive.drill = request.kind == .drill ? token : nil
    var plan = BackupPlan()
    plan.work = [work]
    plan.databases = ["shop"]
    plan.archives = [archive]
    node.driver.apply(plan)
    let seen = try await node.observation(within: .seconds(240)) {
      $0.backup?.token == token && $0.backup?.outcome != nil
    }
    return (seen.backup!.outcome!, token)
  }

  /// Returns the run's message.
  @discardableResult
  func succeed(_ request: BackupRequest) async throws -> String {
    let (outcome, token) = try await perform(request)
    guard outcome.verdict == .succeeded else {
      throw LabError("the \(request.kind) failed: \(outcome.message.encoded)")
    }
    if request.isInPlace {
      try await node.succeed(.retire, epoch: 2)
      try await start(epoch: 3, seed: token)
    }
    return outcome.message.encoded
  }

  func fail(_ request: BackupRequest, saying words: String) async throws {
    let outcome = try await perform(request).outcome
    guard outcome.verdict != .succeeded, outcome.message.encoded.contains(words) else {
      throw LabError("the \(request.kind) did not fail with “\(words)”: \(outcome.message.encoded)")
    }
  }

  /// The newest report about the archive, once it meets the condition.
  @discardableResult
  func archive(until condition: (BackupObservation) -> Bool) async throws -> BackupObservation? {
    try await node.observation(within: .seconds(60)) { $0.backup.map(condition) == true }.backup
  }
}

extension BackupRequest {
  static func restore(to milliseconds: Int64? = nil, into copy: String? = nil) -> BackupRequest {
    var request = BackupRequest(.restore)
    request.targetMilliseconds = milliseconds
    request.copy = copy
    return request
  }
}
