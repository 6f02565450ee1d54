internal import Cluster
internal import Quantities

/// The keys `memory`, `profile` and `vacuum_schedule` of a database.
enum DatabaseTuning {
  static let keys = ["memory", "profile", "vacuum_schedule"]

  private static let megabyte: Int64 = 1 << 20
  private static let memoryRange = (128 * megabyte)...(4 << 40)
  /// A schedule for every night, in UTC.
  private static let nightly = try? Schedule("30 3 * * *")

  static func read(_ record: Record, into database: inout DatabaseSpecification) {
    if let element = record["memory"], let memory = element.byteCount() {
      if memoryRange.contains(memory) {
        let explicit = database.parameters
        let derived = parameters(memory: memory, explicit: explicit).filter { explicit[$0.name] == nil }
        database.parameters = (explicit + derived).sorted()
      } else {
        element.error(
          "a database's memory must be between 128MB and 4TB", remedy: "write it with a unit, such as 8GB")
      }
    }
    database.profile = record["profile"]?.choice(["relstorage": DatabaseProfile.relstorage])
    if let element = record["vacuum_schedule"] {
      database.vacuumSchedule = element.quietText == "never" ? nil : element.schedule()
    } else if database.profile != nil {
      database.vacuumSchedule = nightly
    }
  }

  /// pgtune's rules for a web application on SSDs. Values that depend on others use the explicit ones.
  private static func parameters(memory: Int64, explicit: [Setting]) -> [Setting] {
    func count(_ name: String, default fallback: Int64) -> Int64 {
      explicit[name].flatMap { Int32($0) }.map { Int64(max(1, $0)) } ?? fallback
    }
    let buffers = explicit["shared_buffers"].flatMap(bytes(ofBuffers:)) ?? memory / 4
    let sessions = count("max_connections", default: 100) + count("max_worker_processes", default: 8)
    let sizes = [
      ("shared_buffers", buffers), ("effective_cache_size", memory / 4 * 3),
      ("maintenance_work_mem", min(memory / 16, 2_048 * megabyte)),
      ("work_mem", max((memory - buffers) / (3 * sessions), 4 * megabyte)),
      ("wal_buffers", min(max(buffers / 100 * 3, megabyte), 16 * megabyte)),
    ]
    return sizes.map { Setting($0, PostgresSize.text($1)) } + [
      Setting("max_wal_size", "4GB"), Setting("checkpoint_completion_target", "0.9"),
      Setting("random_page_cost", "1.1"), Setting("wal_compression", "lz4"),
    ]
  }

  /// A number without a unit counts pages of 8 kB. Nil for a value that Postgres will have to judge.
  private static func bytes(ofBuffers text: String) -> Int64? {
    Int32(text).map { Int64($0) * 8_192 } ?? (try? DockerSize.bytes(text))
  }
}
