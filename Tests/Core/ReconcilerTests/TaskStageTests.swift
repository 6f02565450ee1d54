import Cluster
import Testing
import Timing

@testable import Reconciler

@Suite("The stages of a task on its node")
struct TaskStageTests {
  private typealias Stage = LocalTask.Stage
  /// `next` is nil if the event changes nothing.
  private typealias Row = (stage: Stage, event: LocalTask.Event, next: Stage?)

  private static let launching = Stage.launching(imageFailure: nil)
  private static let lastResort = Stage.lastResort(relievedSince: nil)
  private static let taskStages: [Stage] = [
    launching, .awaitingImage(key: "web:1"), .launchFailed("no space"), .started, lastResort, .avoided,
  ]
  /// In the order in which an orphan passes through them.
  private static let orphanStages: [Stage] = [
    .retained(since: .origin), .leaving(since: nil), .leaving(since: .origin), .draining(since: .origin),
    .stopping(hasFailed: false), .stopping(hasFailed: true),
  ]

  private func at(milliseconds: Int) -> Instant { .origin + .milliseconds(milliseconds) }

  private func expect(_ rows: [Row], at location: SourceLocation = #_sourceLocation) {
    for row in rows {
      #expect(
        row.stage.next(after: row.event) == row.next, "\(row.stage) after \(row.event)",
        sourceLocation: location)
    }
  }

  @Test("a launch waits for its image, and a failure holds until a container starts")
  func launch() {
    let awaiting = Stage.awaitingImage(key: "web:1")
    expect([
      (Self.launching, .containerMissing, nil),
      (Self.launching, .imageMissing(key: "web:1"), awaiting),
      (awaiting, .containerMissing, nil),
      (awaiting, .imageSearchEnded(failure: nil), Self.launching),
      (awaiting, .imageSearchEnded(failure: "denied"), .launching(imageFailure: "denied")),
      (.launching(imageFailure: "denied"), .containerMissing, nil),
      (Self.launching, .launchFailed("no space"), .launchFailed("no space")),
      (.launchFailed("no space"), .containerMissing, nil),
      (.launchFailed("no space"), .containerStarted, .started),
      (Self.launching, .containerStarted, .started),
      (.started, .containerStarted, nil),
      (.started, .imageMissing(key: "web:1"), nil),
      (.started, .containerMissing, Self.launching),
    ])
  }

  @Test("a task that fails its check keeps its traffic until another one serves")
  func failingCheck() {
    func fails(_ relief: LocalTask.Relief, isListed: Bool = true, after milliseconds: Int = 0)
      -> LocalTask.Event
    {
      .checkFails(relief, isListed: isListed, at: at(milliseconds: milliseconds))
    }
    let relieved = Stage.lastResort(relievedSince: .origin)
    expect([
      (.started, fails(.nowhere), Self.lastResort),
      (.started, fails(.onThisNode), .avoided),
      (.started, fails(.onOtherNode, isListed: false), .avoided),
      (.started, fails(.onOtherNode), relieved),
      (Self.lastResort, fails(.onOtherNode), relieved),
      (relieved, fails(.onOtherNode, after: 999), nil),
      (relieved, fails(.onOtherNode, after: 1_000), .avoided),
      (relieved, fails(.nowhere), Self.lastResort),
      (.avoided, fails(.onOtherNode), nil),
      (.avoided, fails(.nowhere, isListed: false), Self.lastResort),
      (Self.lastResort, .containerStarted, .started),
      (.avoided, .containerStarted, .started),
    ])
  }

  @Test("a task that the log removes is retained only if its node was away", arguments: [false, true])
  func removal(whileAway: Bool) {
    let event = LocalTask.Event.taskRemoved(whileAway: whileAway, at: .origin)
    expect(Self.taskStages.map { ($0, event, whileAway ? .retained(since: .origin) : .leaving(since: nil)) })
    expect(Self.orphanStages.map { ($0, event, nil) })
  }

  @Test("an orphan leaves the load balancer within 30 s, is drained, and is stopped")
  func orphan() {
    let late = at(milliseconds: 30_000)
    expect([
      (.retained(since: .origin), .unlisted(at: late), nil),
      (.retained(since: .origin), .notNeeded, .leaving(since: nil)),
      (.leaving(since: nil), .stillListed(at: .origin), .leaving(since: .origin)),
      (.leaving(since: .origin), .stillListed(at: at(milliseconds: 29_999)), nil),
      (.leaving(since: .origin), .stillListed(at: late), .draining(since: late)),
      (.leaving(since: nil), .unlisted(at: late), .draining(since: late)),
      (.draining(since: .origin), .unlisted(at: late), nil),
      (.draining(since: .origin), .drainEnded, .stopping(hasFailed: false)),
      (.stopping(hasFailed: false), .removalFailed, .stopping(hasFailed: true)),
    ])
  }

  @Test("no late result and no pass takes an orphan back to an earlier stage")
  func onlyForward() {
    let events: [LocalTask.Event] = [
      .launchFailed("late"), .imageMissing(key: "web:1"), .imageSearchEnded(failure: nil), .drainEnded,
      .removalFailed, .notNeeded, .stillListed(at: .origin), .unlisted(at: .origin),
    ]
    for (index, stage) in Self.orphanStages.enumerated() {
      for event in events {
        let next = stage.next(after: event) ?? stage
        #expect(Self.orphanStages[index...].contains(next), "\(stage) after \(event)")
      }
    }
  }

  @Test("a pause counts towards none of an orphan's limits")
  func pause() {
    let pause = LocalTask.Event.paused(.seconds(60))
    let later = at(milliseconds: 60_000)
    expect([
      (.retained(since: .origin), pause, .retained(since: later)),
      (.leaving(since: nil), pause, nil),
      (.leaving(since: .origin), pause, .leaving(since: later)),
      (.draining(since: .origin), pause, .draining(since: later)),
    ])
  }

  @Test("an orphan whose task is found in the log is a task again")
  func foundAgain() {
    expect(Self.orphanStages.map { ($0, .containerStarted, .started) })
  }
}
