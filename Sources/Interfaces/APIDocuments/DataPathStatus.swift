/// The results of a node's probe of its data path. Property names are the JSON keys.
public struct DataPathStatus: Hashable, Codable, Sendable {
  public struct Fault: Hashable, Codable, Sendable {
    /// `name`, `service`, `database` or `peer`; `probe` if the probe itself cannot run.
    public var step: String
    /// The databases or the nodes that do not answer; missing for other steps.
    public var targets: [String]?
    /// The broken step and its likely cause.
    public var message: String
    public var remedy: String

    package init(step: String, targets: [String]? = nil, message: String, remedy: String) {
      (self.step, self.targets, self.message, self.remedy) = (step, targets, message, remedy)
    }
  }

  /// The steps that have just passed: `name`, `service`, `database:NAME` and `peer:NODE`.
  public var passed: [String]
  public var faults: [Fault]

  package init(passed: [String], faults: [Fault]) { (self.passed, self.faults) = (passed, faults) }
}
