import Cluster
import Testing
import Timing

@testable import Simulation

@Suite("Drawn scenarios")
struct ScenarioDrawnTests {
  private static let scenarios = (UInt64(1)...300).map { Scenario.drawn(seed: $0) }

  @Test("one seed draws one scenario, another seed another one")
  func isDrawnBySeed() {
    #expect(Scenario.drawn(seed: 7) == Scenario.drawn(seed: 7))
    #expect(Set(Self.scenarios.map { $0.steps }).count == Self.scenarios.count)
  }

  @Test("each can be written as a file and read again, and ends all its faults if it has goals")
  func isAFile() throws {
    for scenario in Self.scenarios {
      #expect(try Scenario(parsing: scenario.text, file: scenario.name) == scenario)
      #expect(FaultLedger(scenario).lasting.isEmpty == (scenario.eventually != nil))
      #expect(scenario.steps.contains { $0.incidents.first == .restore(.all) })
    }
  }

  @Test("a short story is a file too, ends its faults, and has either tolerance")
  func shortStories() throws {
    let stories = (UInt64(1)...200).map { Scenario.shortStory(seed: $0) }
    for story in stories {
      #expect(try Scenario(parsing: story.text, file: story.name) == story)
      #expect(FaultLedger(story).lasting.isEmpty)
    }
    #expect(stories[6] == .shortStory(seed: 7))
    for tolerance in [Tolerance.shortest, .standard] {
      #expect(stories.count { $0.settings.contains(.tolerance(tolerance.duration)) } > 70)
    }
  }

  @Test("a run of tolerated faults is a file too, has no request, and ends each fault in time")
  func toleratedFaults() throws {
    for seed in UInt64(1)...40 {
      let scenario = Scenario.toleratedFaults(seed: seed)
      #expect(try Scenario(parsing: scenario.text, file: scenario.name) == scenario)
      #expect(scenario.load.mix.allSatisfy { [.insert, .purge, .read].contains($0.kind) })
      #expect(!scenario.steps.flatMap(\.incidents).contains { $0.isRequest })
      var longest = -HarmRule.margin.milliseconds
      for case .tolerance(let tolerance) in scenario.settings { longest += tolerance.milliseconds }
      var began: Int?
      for step in scenario.steps {
        guard case .at(let time) = step.trigger else { continue }
        let start = began ?? time.milliseconds
        #expect(time.milliseconds - start <= longest)
        began = step.incidents == [.restore(.all)] ? nil : start
      }
      #expect(began == nil)
    }
  }

  @Test("every kind of request and fault belongs to a topic of the short stories")
  func topics() {
    let steps = EpisodeDrawing.everyKind.filter {
      ($0.isFault || $0.isRequest) && !$0.kind.hasPrefix("install")
    }
    #expect(steps.filter { step in !StoryTopic.allCases.contains { $0.concerns(step) } } == [])
  }

  @Test("every kind of incident, setting and load is drawn, on one to five machines")
  func variety() {
    let kinds = EpisodeDrawing.everyKind.map(\.kind)
    #expect(Set(kinds).count == kinds.count)
    let drawn = Set(Self.scenarios.flatMap(\.steps).flatMap(\.incidents).map(\.kind))
    #expect(drawn.subtracting(kinds) == [])
    // The rarest faults come in about one run of a hundred.
    var missing = Set(kinds).subtracting(drawn)
    for seed in UInt64(301)...1_500 where !missing.isEmpty {
      missing.subtract(Scenario.drawn(seed: seed).steps.flatMap(\.incidents).map(\.kind))
    }
    #expect(missing == [])
    #expect(Set(SiteDrawing.Key.allCases).subtracting(Self.scenarios.flatMap(\.settings).map(\.key)) == [])
    #expect(
      Set(Scenario.Load.Kind.allCases).subtracting(Self.scenarios.flatMap(\.load.mix).map(\.kind)) == [])
    #expect(Set(Self.scenarios.map(\.nodes.count)) == [1, 2, 3, 5])
  }

  @Test("some runs never heal a minority, and some upgrade the previous release and take it back")
  func lastingFaultsAndUpgrades() {
    #expect(Self.scenarios.count { $0.eventually == nil } >= 15)
    let upgrades = Self.scenarios.filter { $0.settings.contains(.program(.previous)) }
    #expect(upgrades.count >= 15)
    #expect(
      upgrades.flatMap(\.steps).flatMap(\.incidents).contains {
        if case .install(_, .previous) = $0 { true } else { false }
      })
  }

  @Test("limits leave out an incident together with those that need it")
  func limits() {
    let nodes = Scenario(name: "").nodes
    let limits = Scenario.Limits(nodes: nodes, setting: { $0 == .volume }, incident: { $0.kind != "start" })
    for seed in UInt64(1)...20 {
      let scenario = Scenario.drawn(seed: seed, within: limits)
      #expect(scenario.nodes == nodes && scenario.settings.allSatisfy { $0 == .volume })
      #expect(!scenario.steps.flatMap(\.incidents).contains { ["start", "kill"].contains($0.kind) })
    }
  }

  @Test("a run loses at most one manager or copy")
  func oneLoss() {
    for scenario in Self.scenarios {
      let losses = scenario.steps.flatMap(\.incidents).count { incident in
        switch incident {
        case .wipe, .disk(_, .corrupt), .operate(.remove, _), .revert, .recover, .postgres(_, .damage): true
        default: false
        }
      }
      #expect(losses <= 1, "\(scenario.text)")
    }
  }

  @Test("coverage counts neither a refused request nor a fault that disrupts nothing")
  func coverage() throws {
    let text = """
      scenario covered v1
      nodes m1@a m2@b m3@c
      at 0s     promote; database backup
      at 50ms   kill m1; start m1
      at 4s     scale 2; varnish a restart
      at 5s     restore all
      """
    var run = ScenarioRun(try Scenario(parsing: text, file: "covered"), seed: 1)
    let coverage = run.run().coverage
    #expect(
      coverage.gapsOfToleratedFaults.contains(
        "short-faults-do-no-harm was in force for less than 70% of the time"))
    let gaps = coverage.gaps
    #expect(!gaps.contains { $0.hasPrefix("request promote ") || $0.hasPrefix("operation switchover ") })
    #expect(gaps.contains("request database backup never completed"))
    #expect(gaps.filter { $0.hasPrefix("request scale ") } == ["request scale was never hit by a fault"])
  }
}
