import ArgumentParser

/// The value of `--to` for a restore or a copy.
enum RestoreTime: ExpressibleByArgument, Equatable {
  case endOfBackup
  case at(PastTime)

  init?(argument: String) {
    if argument == "backup" {
      self = .endOfBackup
      return
    }
    // `1430` may be meant as a time of day, and must not restore the state of 1,430 seconds ago. A day alone may be
    // meant as its end.
    guard argument.contains(where: { $0.isLetter || $0 == ":" }), let time = PastTime(argument: argument)
    else { return nil }
    self = .at(time)
  }

  var time: PastTime? { if case .at(let time) = self { time } else { nil } }
}
