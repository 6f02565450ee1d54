import Cron
import Raft
public import WireFormat

extension Job: WireCodable {
  public func encode(into writer: inout WireWriter) {
    writer.field(1, schedule)
    writer.field(2, runsOnDeploy)
    writer.field(3, skipsRunning)
    writer.field(4, startDeadline)
    writer.optional(115, timeLimit?.nanoseconds)
    writer.optional(116, runsAfterIngressMove)
    writer.repeated(117, runsAfterOutageOf ?? [])
  }

  public init(from reader: inout WireReader) throws(WireError) {
    self.init(startDeadline: .zero)
    while let field = try reader.next() {
      switch field {
      case 1: schedule = try reader.record()
      case 2: runsOnDeploy = try reader.bool()
      case 3: skipsRunning = try reader.bool()
      case 4: startDeadline = try reader.duration()
      case 115: timeLimit = Duration(nanoseconds: try reader.int64())
      case 116: runsAfterIngressMove = try reader.bool()
      case 117:
        let name = try reader.string()
        runsAfterOutageOf = (runsAfterOutageOf ?? []) + [name]
      default: throw reader.unknown(field)
      }
    }
  }
}
