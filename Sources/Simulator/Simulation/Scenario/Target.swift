/// Machines, selected by name or by their role at the time of an incident.
public enum Target: Hashable, Sendable {
  case all
  /// `m1`, or a zone's name: a node's name wins.
  case named(String)
  /// `zone a`
  case zone(String)
  /// `@leader`: the machine that leads in the highest term.
  case leader
  /// `@follower`: the first machine, in their order, whose manager runs and does not lead.
  case follower
  /// `@primary`, `@secondary`: as the newest state of any manager has them, of the example's database.
  case primary
  case secondary
  /// `@primary(blog)`, `@secondary(blog)`
  case primaryOf(String)
  case secondaryOf(String)
  /// `@last-killed`: the machines of the latest kill, stop, reboot or pause.
  case lastKilled
  /// `@witness` or `@decider`: the machines that carry no data.
  case witness
  /// `@lost`: the first machine, in their order, whose manager has to be replaced.
  case lost
}

/// `->` or `<->`
public enum Direction: String, Hashable, Sendable {
  case oneWay = "->"
  case bothWays = "<->"
}
