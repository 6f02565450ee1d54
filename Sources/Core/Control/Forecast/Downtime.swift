public import Cluster

/// An interruption that a deploy causes to a service that runs before it and after it.
public struct Downtime: Hashable, Sendable {
  public enum Kind: Hashable, Sendable {
    /// No task serves for a while.
    case allTasks
    /// A task serves, but no node answers at this published port.
    case port(Port)
    /// The published port is closed on some nodes, while others answer.
    case portOnNodes(Port)
    /// The former number of a published port is closed before the new one is open.
    case renumberedPort(Port, former: Int)
  }

  public let service: ServiceName
  public let kind: Kind
}
