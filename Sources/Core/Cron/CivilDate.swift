/// A date of the Gregorian calendar. Days are numbered from 1970-01-01.
///
/// The conversions count in eras of 400 years that begin on March 1
/// (<https://howardhinnant.github.io/date_algorithms.html>). They hold from the year 1 on.
struct CivilDate: Hashable {
  static let secondsPerDay: Int64 = 86_400

  var year: Int64
  /// From 1. Month 13 is January of the next year.
  var month: Int64
  var day: Int64

  init(year: Int64, month: Int64, day: Int64) {
    self.year = year
    self.month = month
    self.day = day
  }

  init(day number: Int64) {
    let (era, dayOfEra) = (number + 719_468).quotientAndRemainder(dividingBy: 146_097)
    let yearOfEra = (dayOfEra - dayOfEra / 1460 + dayOfEra / 36524 - dayOfEra / 146_096) / 365
    let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
    let monthsSinceMarch = (5 * dayOfYear + 2) / 153
    day = dayOfYear - (153 * monthsSinceMarch + 2) / 5 + 1
    month = (monthsSinceMarch + 2) % 12 + 1
    year = era * 400 + yearOfEra + (month <= 2 ? 1 : 0)
  }

  var dayNumber: Int64 {
    let years = year - (month <= 2 ? 1 : 0)
    let dayOfYear = (153 * ((month + 9) % 12) + 2) / 5 + day - 1
    return years * 365 + years / 4 - years / 100 + years / 400 + dayOfYear - 719_468
  }

  static func day(containing second: Int64) -> Int64 {
    second / secondsPerDay - (second % secondsPerDay < 0 ? 1 : 0)
  }

  /// 0 is Sunday.
  static func weekday(of day: Int64) -> Int64 { (day % 7 + 11) % 7 }
}
