internal import Cluster

extension Element {
  /// A schedule such as `0 4 * * *` or `CRON_TZ=Europe/Berlin @daily`; nil after an error at this element.
  func schedule(defaultZone: TimeZoneRules = .utc) -> Schedule? {
    text().flatMap { schedule(from: $0, defaultZone: defaultZone) }
  }

  /// The same for a text that is part of this element, such as the value of a label.
  func schedule(from text: String, defaultZone: TimeZoneRules = .utc) -> Schedule? {
    do {
      return try Schedule(text, defaultZone: defaultZone, zoneNamed: reading.timeZone(named:))
    } catch {
      self.error(error.message, remedy: error.remedy)
      return nil
    }
  }
}

extension Reading {
  /// The rules of a time zone from this machine's tzdata, which `TZDIR` may point to.
  func timeZone(named name: String) -> TimeZoneRules? {
    if name.isEmpty || name == "UTC" { return .utc }
    guard !name.hasPrefix("/"), !name.contains(".") else { return nil }
    let directory = surroundings.variables("TZDIR") ?? "/usr/share/zoneinfo"
    return surroundings.readFile("\(directory)/\(name)").flatMap { TimeZoneRules(name: name, tzif: $0) }
  }
}
