import Cluster
import DockerEngine
import Foundation
import Synchronization
import Testing
import Timing

extension RealContainers {
  @Suite("logs")
  struct Logs {
    @Test("both outputs, the last lines, and those since a time")
    func ended() async throws {
      try await Lab.with { lab in
        // The engine reads both outputs apart: each line waits until the one before has arrived.
        let (directory, mount) = try lab.shareDirectory()
        func until(_ name: String) -> String { "until test -e /out/\(name); do sleep 0.1; done" }
        let launch = lab.launch(1, "echo one; \(until("one")); echo two >&2; \(until("two")); echo -n three")
        {
          $0.mounts = [mount]
        }
        #expect(await lab.engine.perform(runTask: launch) == .done)
        for word in ["one", "two"] {
          try await eventually("\(word) is in the log") {
            try await lab.engine.lastLogLines(of: launch.task.id, count: 1) == [word]
          }
          try Data().write(to: URL(filePath: "\(directory)/\(word)"))
        }
        try await eventually("it ended") { try await lab.details(launch).state.status == "exited" }

        let all = try await lab.lines(LogQuery(scope: .task(launch.task.id)))
        #expect(all.map(\.text) == ["one", "two", "three"])
        #expect(all.map(\.stream) == [.output, .error, .output])
        #expect(
          all.allSatisfy { $0.task == launch.task.id && $0.service == launch.task.service && $0.slot == 1 })
        #expect(all.map(\.nanoseconds) == all.map(\.nanoseconds).sorted())

        let last = try await lab.lines(LogQuery(scope: .service(launch.task.service), tail: 1))
        #expect(last.map(\.text) == ["three"])
        let since = try await lab.lines(
          LogQuery(scope: .stack(lab.stack), sinceNanoseconds: all[1].nanoseconds))
        #expect(since.map(\.text) == ["two", "three"])
        #expect(try await lab.lines(LogQuery(scope: .task(TaskID(99)))).isEmpty)
      }
    }

    @Test("lines of a followed service come as they are written, of new tasks too")
    func follow() async throws {
      try await Lab.with { lab in
        let line = "i=0; while true; do echo line $i; i=$((i+1)); sleep 0.1; done"
        let first = lab.launch(1, line)
        let second = lab.launch(2, line)
        #expect(await lab.engine.perform(runTask: first) == .done)
        var tasks: Set<TaskID> = []
        var hasStarted = false
        for try await line in lab.engine.logs(LogQuery(scope: .service(first.task.service), follows: true)) {
          tasks.insert(line.task)
          if tasks.count == 2 { break }
          if !hasStarted {
            hasStarted = true
            #expect(await lab.engine.perform(runTask: second) == .done)
          }
        }
        #expect(tasks == [TaskID(1), TaskID(2)])
      }
    }

    @Test("the lines of two containers are merged by time, up to `until`")
    func merged() async throws {
      try await Lab.with { lab in
        let launches = [1, 2].map { lab.launch($0, "for i in 1 2 3 4 5 6; do echo $i; sleep 0.3; done") }
        for launch in launches { #expect(await lab.engine.perform(runTask: launch) == .done) }
        var query = LogQuery(scope: .stack(launches[0].task.service.stack))
        try await eventually("both wrote") { [query] in try await lab.lines(query).count == 12 }
        let times = try await lab.lines(query).map(\.nanoseconds)
        #expect(times == times.sorted())
        query.untilNanoseconds = times[7]
        #expect(try await lab.lines(query).map(\.nanoseconds) == Array(times[...7]))
      }
    }

    @Test("a followed task's lines end with it")
    func followTask() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "for i in 1 2 3; do echo $i; sleep 0.2; done")
        #expect(await lab.engine.perform(runTask: launch) == .done)
        let lines = try await lab.lines(LogQuery(scope: .task(launch.task.id), follows: true))
        #expect(lines.map(\.text) == ["1", "2", "3"])
      }
    }

    @Test("a line longer than the engine's messages is one line, and a slow reader misses nothing")
    func longLines() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(
          1, "x=$(seq -s, 1 10000); echo $x; seq 1 5000")
        #expect(await lab.engine.perform(runTask: launch) == .done)
        try await eventually("it ended") { try await lab.details(launch).state.status == "exited" }
        var lines: [String] = []
        for try await line in lab.engine.logs(LogQuery(scope: .task(launch.task.id))) {
          if lines.isEmpty { try await Task.sleep(for: .milliseconds(300)) }
          lines.append(line.text)
        }
        #expect(lines.first == (1...10000).map(String.init).joined(separator: ","))
        #expect(lines.dropFirst().elementsEqual((1...5000).map(String.init)))
      }
    }

    @Test("an operation that reports progress may take long; a silent one times out")
    func progress() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "for i in 1 2 3 4 5 6 7 8 9 10; do echo $i; sleep 0.3; done; sleep 1000")
        #expect(await lab.engine.perform(runTask: launch) == .done)
        let count = Mutex(0)
        let follow = EngineRequest(
          .get, "/containers/\(launch.task.containerName)/logs", query: ["stdout": "1", "follow": "1"],
          what: "follow it"
        ).timeout(.milliseconds(1_500))
        await #expect(throws: DockerError.timedOut(what: "follow it", seconds: 1)) {
          _ = try await lab.engine.client.follow(follow) { _ in count.withLock { $0 += 1 } }
        }
        #expect(count.withLock { $0 } == 10)
      }
    }

    @Test("a container with a terminal has one output, read without frames")
    func terminal() async throws {
      try await Lab.with { lab in
        struct Body: Encodable {
          let image = EngineFixture.image
          let command = ["/bin/sh", "-c", "echo one; echo two >&2; echo -n three"]
          let hasTerminal = true
          let labels: [String: String]

          enum CodingKeys: String, CodingKey {
            case image = "Image"
            case command = "Cmd"
            case hasTerminal = "Tty"
            case labels = "Labels"
          }
        }
        let launch = lab.launch(1, "")
        let name = launch.task.containerName
        let make = try EngineRequest(.post, "/containers/create", query: ["name": name], what: "make it")
          .body(Body(labels: Labels.container(launch)))
        try await lab.engine.client.send(make).accept()
        #expect(await lab.engine.perform(runTask: launch) == .done)
        try await eventually("it ended") { try await lab.details(launch).state.status == "exited" }
        let lines = try await lab.lines(LogQuery(scope: .task(launch.task.id)))
        #expect(lines.map(\.text) == ["one", "two", "three"])
        #expect(lines.allSatisfy { $0.stream == .output && $0.nanoseconds > 0 })
      }
    }
  }
}

extension Lab {
  fileprivate func lines(_ query: LogQuery) async throws -> [LogLine] {
    var lines: [LogLine] = []
    for try await line in engine.logs(query) { lines.append(line) }
    return lines
  }
}
