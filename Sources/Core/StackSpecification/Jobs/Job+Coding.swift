import Cron
import Timing
public import WireFormat

extension Job: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &schedule)
    coder.field(2, &runsOnDeploy)
    coder.field(3, &skipsRunning)
    coder.field(4, &startDeadline)
    coder.field(115, &timeLimit)
    coder.field(116, &runsAfterIngressMove)
    coder.field(117, nonEmpty: &runsAfterOutageOf)
    coder.field(118, &isAwaited)
  }
}
