public import Cluster

/// The results of a node's probe of its data path. Property names are the JSON keys.
public struct DataPathStatus: Hashable, Codable, Sendable {
  public struct Fault: Hashable, Codable, Sendable {
    public enum Step: OpenEnum {
      case name, service, database, peer
      /// The probe itself cannot run.
      case probe
      case unrecognized(String)

      public static let names: KeyValuePairs<Self, String> = [
        .name: "name", .service: "service", .database: "database", .peer: "peer", .probe: "probe",
      ]
    }

    public var step: Step
    /// The databases or the nodes that do not answer; missing for other steps.
    public var targets: [String]?
    /// The broken step and its likely cause.
    public var message: String
    public var remedy: String

    package init(step: Step, targets: [String]? = nil, message: String, remedy: String) {
      self.step = step
      self.targets = targets
      self.message = message
      self.remedy = remedy
    }
  }

  /// The steps that have just passed: `name`, `service`, `database:NAME` and `peer:NODE`.
  public var passed: [String]
  public var faults: [Fault]

  package init(passed: [String], faults: [Fault]) {
    self.passed = passed
    self.faults = faults
  }
}
