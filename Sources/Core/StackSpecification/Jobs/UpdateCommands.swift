public import Timing
public import WireFormat

/// The commands of the labels `tercet.before-update` and `tercet.after-update`. Each replaces the command of the
/// service's template, in a job of its own.
public struct UpdateCommands: Hashable, Codable, Sendable {
  public enum Stage: CaseIterable, Sendable {
    case before, after

    public var label: String { (self == .before ? ServiceLabel.beforeUpdate : .afterUpdate).rawValue }

    /// The name of the job that runs a service's command, such as `web-before-update`.
    public func job(of service: String) -> String {
      service + (self == .before ? "-before-update" : "-after-update")
    }

    public func job(of service: ServiceName) -> ServiceName {
      ServiceName(stack: service.stack, service: job(of: service.service))
    }
  }

  public var before: [String]?
  public var after: [String]?
  /// The time limit for each of the two commands.
  public var timeLimit: Duration

  public static let defaultTimeLimit = Duration.seconds(3_600)

  public init(before: [String]? = nil, after: [String]? = nil, timeLimit: Duration = Self.defaultTimeLimit) {
    self.before = before
    self.after = after
    self.timeLimit = timeLimit
  }

  public subscript(stage: Stage) -> [String]? { stage == .before ? before : after }

  /// The stages that have a command, in their order.
  public var stages: [Stage] { Stage.allCases.filter { self[$0] != nil } }
}

extension UpdateCommands: WireRecord {
  public static let blank = Self(timeLimit: .zero)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, nonEmpty: &before)
    coder.field(2, nonEmpty: &after)
    coder.field(3, &timeLimit)
  }
}

extension TaskTemplate {
  /// The template for a container that runs beside the service's tasks. Each omitted setting could bring it
  /// their traffic.
  public var withoutTraffic: TaskTemplate {
    var template = self
    template.ports = []
    template.hostname = nil
    template.labels = []
    template.healthcheck = Healthcheck(test: ["NONE"])
    return template
  }
}
