import Testing

@testable import DockerEngine

@Suite("Defaults for containers")
struct DefaultsTests {
  private func json(_ options: [String: String] = [:]) -> LoggingBody {
    LoggingBody(driver: "json-file", options: options)
  }

  @Test("a log is rotated unless the stack or the engine sets a size or another driver")
  func rotation() {
    let rotated = json(["max-size": "20m", "max-file": "5"])
    let journal = LoggingBody(driver: "journald", options: [:])
    let local = LoggingBody(driver: "local", options: ["max-size": "1m"])
    let cases: [(stack: LoggingBody?, engine: LoggingBody, result: LoggingBody?)] = [
      (nil, json(), rotated), (json(), json(), rotated), (json(), local, rotated),
      (json(["tag": "a"]), json(), json(["tag": "a", "max-size": "20m", "max-file": "5"])),
      (json(["max-file": "2"]), json(), json(["max-size": "20m", "max-file": "2"])),
      (nil, json(["max-file": "2"]), json(["max-size": "20m"])),
      (json(["max-size": "1g"]), json(), json(["max-size": "1g"])),
      (nil, json(["max-size": "1g"]), nil), (json(), json(["max-size": "1g"]), json()),
      (nil, journal, nil), (journal, json(), journal),
    ]
    for (stack, engine, result) in cases { #expect(LoggingBody.rotating(stack, engine: engine) == result) }
  }
}
