import APIDocuments

/// The progress of a change that a command waits for.
enum Progress: Equatable {
  case moving
  case done
  /// No progress at present. It counts as stuck if that lasts.
  case halted(String)
  /// Tasks of the new revision failed and the service went back.
  case rolledBack(String)
  /// The change will not continue without an operator.
  case stuck(String)
  case failed(String)
}

/// The condition that a command waits for, evaluated on each progress report.
protocol Goal: Sendable {
  /// Reports from before this log index are ignored.
  var index: UInt64 { get }
  /// Evaluates a report that includes `index`.
  func progress(in report: ProgressReport) -> Progress
  /// The lines of the progress display.
  func items(in report: ProgressReport) -> [ProgressDisplay.Item]
  /// The services whose crash loop ends the wait; none while they may be waiting for a database.
  func startingServices(in report: ProgressReport) -> [ServiceStatus]
  /// The flaws of a goal that is reached.
  func warnings(in report: ProgressReport) -> [String]
  /// The work that is left when the goal is reached, such as a database's pending restart.
  func remaining(in report: ProgressReport) -> [String]
  /// The result of the goal's restore, which names the time of the data.
  func restored(in report: ProgressReport) -> String?
  /// A further goal that depends on others, such as an issuer. The command gives it some time, and succeeds anyway.
  var sequel: (any Goal)? { get }
  /// A longer limit for the whole wait, if the report shows slow work; nil keeps the limit.
  func timeLimit(in report: ProgressReport) -> TimeLimit?
  /// The command's last lines.
  func urls(in report: ProgressReport) -> [String]?
}

extension Goal {
  func startingServices(in report: ProgressReport) -> [ServiceStatus] { [] }
  func warnings(in report: ProgressReport) -> [String] { [] }
  func remaining(in report: ProgressReport) -> [String] { [] }
  func restored(in report: ProgressReport) -> String? { nil }
  func timeLimit(in report: ProgressReport) -> TimeLimit? { nil }
  var sequel: (any Goal)? { nil }
  func urls(in report: ProgressReport) -> [String]? { nil }
}
