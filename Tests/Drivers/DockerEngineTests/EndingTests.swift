import Cluster
import DockerEngine
import Foundation
import Testing
import Timing

extension RealContainers {
  @Suite("tasks that end, and failures")
  struct Ending {
    @Test("a container that fails is seen with its code and last words, without secrets")
    func failure() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "exec >&2; echo starting; echo cannot log in with $DB_PASSWORD; exit 3") {
          $0.environment = [Setting("DB_PASSWORD", "s3cret"), Setting("MODE", "fast")]
        }
        try await lab.watching { sightings in
          #expect(await lab.engine.perform(runTask: launch) == .done)
          let seen = try await sightings.wait(for: launch, "it failed") { $0.condition.isExit(3) }
          #expect(
            seen.condition
              == .exited(
                code: 3, outOfMemory: false, message: "exit code 3: starting | cannot log in with ***"))
          #expect(seen.address == nil)
        }
      }
    }

    @Test("a container that ran out of memory is seen so")
    func outOfMemory() async throws {
      try await Lab.with { lab in
        // Of a container that ends at once the engine may never hear it (containerd/containerd#8893).
        let launch = lab.launch(1, "tail /dev/zero; code=$?; sleep 5; exit $code") {
          $0.resources.limitMemoryBytes = 6 << 20
        }
        try await lab.watching { sightings in
          #expect(await lab.engine.perform(runTask: launch) == .done)
          let seen = try await sightings.wait(for: launch, "it ended with 137") { $0.condition.isExit(137) }
          guard case .exited(_, true, let message) = seen.condition else {
            Issue.record("not out of memory: \(seen.condition)")
            return
          }
          #expect(message.encoded.hasPrefix("exit code 137, out of memory"))
        }
      }
    }

    @Test("a container has its grace period to end, and is removed")
    func grace() async throws {
      try await Lab.with { lab in
        let (directory, mount) = try lab.shareDirectory()
        let launch = lab.launch(
          1, "trap 'sleep 1; touch /out/ended; exit 0' TERM; touch /out/ready; while true; do sleep 0.1; done"
        ) { $0.mounts = [mount] }
        #expect(await lab.engine.perform(runTask: launch) == .done)
        try await eventually("it is ready") { FileManager.default.fileExists(atPath: "\(directory)/ready") }
        #expect(await lab.remove(launch, grace: .seconds(10)) == .done)
        #expect(FileManager.default.fileExists(atPath: "\(directory)/ended"))
        #expect(try await lab.engine.details(of: launch.task.containerName) == nil)
        #expect(await lab.remove(launch) == .done, "gone is done")
      }
    }

    @Test("a container that does not listen is killed after its grace period")
    func killed() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "trap '' TERM; while true; do sleep 0.1; done")
        #expect(await lab.engine.perform(runTask: launch) == .done)
        let started = ContinuousClock.now
        #expect(await lab.remove(launch, grace: .seconds(1)) == .done)
        let took = ContinuousClock.now - started
        #expect(took >= .milliseconds(900) && took < .seconds(8), "took \(took)")
        let left = try await lab.engine.containers()
        #expect(left.isEmpty)
      }
    }

    @Test("a container has its own grace period, also when who stops it has forgotten it")
    func forgottenGrace() async throws {
      try await Lab.with { lab in
        let (directory, mount) = try lab.shareDirectory()
        let launch = lab.launch(
          1, "trap 'sleep 2; touch /out/ended; exit 0' TERM; touch /out/ready; while true; do sleep 0.1; done"
        ) {
          $0.mounts = [mount]
          $0.stopGracePeriod = .seconds(20)
        }
        #expect(await lab.engine.perform(runTask: launch) == .done)
        try await eventually("it is ready") { FileManager.default.fileExists(atPath: "\(directory)/ready") }
        #expect(await lab.remove(launch, grace: .zero) == .done)
        #expect(FileManager.default.fileExists(atPath: "\(directory)/ended"))
      }
    }

    @Test("a task whose container is just being removed by hand gets another one")
    func removedByHand() async throws {
      try await Lab.with { lab in
        let (directory, mount) = try lab.shareDirectory()
        // So many files take a while to be removed.
        let launch = lab.launch(
          1, "i=0; while [ $i -lt 30000 ]; do : >/f$i; i=$((i+1)); done; touch /out/ready; sleep 1000"
        ) { $0.mounts = [mount] }
        #expect(await lab.engine.perform(runTask: launch) == .done)
        try await eventually("it is ready") { FileManager.default.fileExists(atPath: "\(directory)/ready") }
        let old = try await lab.details(launch).id
        async let removal = lab.engine.client.send(
          EngineRequest(.delete, "/containers/\(old)", query: ["force": "true"], what: "remove it by hand"))
        try await eventually("it is being removed") {
          try await lab.engine.details(of: launch.task.containerName)?.state.status != "running"
        }
        #expect(await lab.engine.perform(runTask: launch) == .done)
        try await removal.accept()
        let new = try await lab.details(launch)
        #expect(new.id != old && new.state.status == "running")
      }
    }

    @Test("two removals at once are both done")
    func removedTwice() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "trap 'exit 0' TERM; while true; do sleep 0.1; done")
        #expect(await lab.engine.perform(runTask: launch) == .done)
        async let first = lab.remove(launch)
        async let second = lab.remove(launch)
        #expect(await [first, second] == [.done, .done])
      }
    }

    @Test("containers of others are not seen, not removed and not taken over")
    func foreign() async throws {
      try await Lab.with { lab in
        try await Lab.with { other in
          let mine = lab.launch(1, "sleep 100")
          var theirs = other.launch(1, "sleep 100")
          theirs.task.service.stack = lab.stack
          theirs.networks = mine.networks
          #expect(await other.engine.perform(runTask: theirs) == .done)
          let before = try await lab.details(mine)
          try await lab.watching { sightings in
            try await eventually("a report") { sightings.count > 0 }
            #expect(sightings.last == .containers([]))
          }
          #expect(
            await lab.engine.perform(runTask: mine).failure?.contains(
              "belongs to a container that is not this task's")
              == true)
          #expect(await lab.remove(mine) == .done)
          let after = try await lab.details(mine)
          #expect(after.id == before.id && after.state.status == "running")
        }
      }
    }

    @Test("a copy that somebody made of a container is not taken for it, and stays")
    func copied() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "sleep 100")
        let copy = "copy-\(lab.stack)"
        #expect(await lab.engine.perform(runTask: launch) == .done)
        let requests = [
          try EngineRequest(.post, "/containers/create", query: ["name": copy], what: "copy it")
            .body(ContainerBody(launch)),
          EngineRequest(.post, "/containers/\(copy)/start", what: "start the copy"),
        ]
        for request in requests { try await lab.engine.client.send(request).accept() }
        try await lab.watching { sightings in
          try await eventually("a report") { sightings.count > 0 }
          let seen = if case .containers(let seen) = sightings.last { seen.map(\.name) } else { [String]() }
          #expect(seen == [launch.task.containerName])
        }
        #expect(await lab.remove(launch) == .done)
        #expect(try await lab.engine.details(of: copy)?.state.status == "running")
        try await lab.engine.client.send(
          EngineRequest(.delete, "/containers/\(copy)", query: ["force": "true"], what: "clean up")
        ).accept()
      }
    }

    @Test("a host port can be had once; the failure says so, and the next attempt goes on")
    func hostPort() async throws {
      try await Lab.with { lab in
        let ports = [Port(target: 80, published: 8099, mode: .host), Port(target: 81, published: 8098)]
        let first = lab.launch(1, "sleep 100") { $0.ports = ports }
        let second = lab.launch(2, "sleep 100") { $0.ports = ports }
        #expect(await lab.engine.perform(runTask: first) == .done)
        let failure = await lab.engine.perform(runTask: second).failure
        #expect(failure?.contains("a port is in use on this node") == true, "\(failure ?? "it started")")
        #expect(failure?.contains("8099") == true)
        #expect(await lab.remove(first) == .done)
        #expect(await lab.engine.perform(runTask: second) == .done)
        let state = try await lab.details(second).state
        #expect(state.status == "running")
      }
    }

    @Test("an image that cannot be had fails with its name and the engine's reason")
    func missingImage() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "") { $0.image = "127.0.0.1:1/none/such:3" }
        #expect(await lab.engine.perform(runTask: launch) == .lacksImage)
        let failure = await lab.engine.perform(fetchImage: launch.imageRequest).failure
        #expect(
          failure?.hasPrefix("cannot pull the image 127.0.0.1:1/none/such:3 (") == true, "\(failure ?? "")")
        let left = try await lab.engine.containers()
        #expect(left.isEmpty)
      }
    }

    @Test("a bind mount whose path is missing fails, and the message tells no secret")
    func missingPath() async throws {
      try await Lab.with { lab in
        let launch = lab.launch(1, "sleep 100") { template in
          template.environment = [Setting("TOKEN", "nosuchpath")]
          template.mounts = [Mount(kind: .bind, source: "/nosuchpath", target: "/x")]
        }
        let failure = await lab.engine.perform(runTask: launch).failure
        #expect(failure?.contains("bind source path does not exist: /***") == true, "\(failure ?? "")")
      }
    }
  }
}
