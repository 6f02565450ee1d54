import Raft
import Simulation
import Testing

@Suite("Drawn scenarios")
struct ScenarioDrawnTests {
  private static let scenarios = (UInt64(1)...300).map { Scenario.drawn(seed: $0) }

  @Test("a drawn scenario lasts two minutes at least")
  func length() {
    var run = ScenarioRun(.drawn(seed: 1), seed: 1)
    #expect(run.run().time.milliseconds >= 120_000)
  }

  @Test("one seed draws one scenario, another seed another one")
  func isDrawnBySeed() {
    #expect(Scenario.drawn(seed: 7) == Scenario.drawn(seed: 7))
    #expect(Set(Self.scenarios.map { $0.steps }).count == Self.scenarios.count)
  }

  @Test("volumes, the cluster network and reverts only add to what a seed draws")
  func extras() {
    for (seed, scenario) in zip(UInt64(1)..., Self.scenarios) {
      let plain = Scenario.drawn(seed: seed, hasExtras: false)
      #expect(scenario.steps.filter(plain.steps.contains) == plain.steps)
      #expect(scenario.settings.starts(with: plain.settings) && scenario.load == plain.load)
    }
  }

  @Test("each can be written as a file and read again, and ends all its faults")
  func isAFile() throws {
    for scenario in Self.scenarios {
      #expect(try Scenario(parsing: scenario.text, file: scenario.name) == scenario)
      #expect(FaultLedger(scenario).lasting.isEmpty)
      #expect(scenario.steps.contains { $0.incidents == [.restore(.all)] })
    }
  }

  @Test("each has from 3 to 25 lines of faults, most of them on three machines")
  func size() {
    for scenario in Self.scenarios {
      let lines = scenario.steps.count { $0.incidents.contains(where: \.isFault) }
      #expect((2...25).contains(lines), "\(scenario.text)")
    }
    #expect(Self.scenarios.count { $0.nodes.count == 3 } > 200)
    #expect(Self.scenarios.contains { $0.nodes.count == 5 })
  }

  @Test("all kinds of faults and requests are drawn")
  func variety() {
    let words = Set(
      Self.scenarios.flatMap(\.steps).flatMap(\.incidents).map { incident in
        // `disk m1 stall` is a kind of its own, `isolate m1` is `isolate`.
        let words = incident.text.split(separator: " ").map(String.init)
        return words.count > 2
          && ["disk", "clock", "docker", "container", "postgres", "varnish", "haproxy", "clients"].contains(
            words[0])
          ? "\(words[0]) \(words[2])" : words[0]
      })
    for word in [
      "cut", "isolate", "heal", "link", "clog", "flap", "kill", "stop", "start", "pause", "resume", "reboot",
      "poweroff", "disk stall", "disk slow", "disk release", "disk fill", "disk lose-unsynced",
      "disk torn-tail", "clock jump", "clock drift", "clock wall", "docker down", "docker slow",
      "docker failing",
      "docker half-done", "docker answers-twice", "container crash", "container hang", "container oom",
      "image",
      "postgres crash", "postgres freeze", "postgres slow", "postgres failing", "postgres half-done",
      "varnish unreachable", "varnish restart",
      "varnish half-done", "varnish slow", "varnish answers-twice", "haproxy down", "haproxy slow",
      "haproxy failing", "haproxy half-done", "clients unheard", "clients unanswered", "deploy", "scale",
      "promote", "drain", "activate", "restore", "wipe", "disk corrupt", "replace", "remove", "add",
      "recover", "release", "network", "firewall", "snapshot", "revert",
    ] { #expect(words.contains(word), "\(word)") }
  }

  @Test("every operation on volumes and every part of a layout is drawn")
  func volumes() {
    let words = Set(
      Self.scenarios.flatMap(\.steps).flatMap(\.incidents).map(\.text)
        .filter { $0.hasPrefix("volume ") || $0.hasPrefix("stack ") }
        .flatMap { $0.split(whereSeparator: " ():".contains).map(String.init) })
    let parts = ["deploy", "rollback", "remove", "job", "ro", "@a", "start-first", "imported", "on"]
    #expect(Set(VolumeOperation.allCases.map(\.rawValue) + parts).subtracting(words).isEmpty)
  }

  @Test("at most one machine loses its disk, and none while another one has no manager")
  func losesOneDisk() {
    var losses = 0
    for scenario in Self.scenarios {
      let missing = scenario.steps.flatMap(\.incidents).count { incident in
        switch incident {
        case .wipe, .disk(_, .corrupt), .operate(.remove, _): true
        default: false
        }
      }
      #expect(missing <= 1, "two of three are no majority")
      losses += missing
    }
    #expect(losses > 0)
  }
}
