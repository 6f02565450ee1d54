import APIDocuments
import Foundation
import Testing

@testable import Monitoring

@Suite("The kernel's counters and limits")
struct KernelWatchTests {
  private static let task = DisruptionLedger.Source(
    id: "abc", holder: .init(service: "shop/web"), revision: 1)
  private static let server = DisruptionLedger.Source(id: "haproxy.service", holder: .init(server: "haproxy"))
  private static let machine = DisruptionLedger.Source(id: "", holder: .machine)

  private let start = ContinuousClock.now
  private var ledger = DisruptionLedger()

  private mutating func kills(_ value: UInt64, of source: DisruptionLedger.Source, at seconds: Int) {
    ledger.note(.memoryKill, value: value, of: source, initial: nil, at: start + .seconds(seconds))
  }

  private func counts(at seconds: Int) -> [String] {
    ledger.disruptions(at: start + .seconds(seconds)).map {
      "\($0.holder.service ?? $0.holder.server ?? "machine") \($0.count)"
    }
  }

  @Test("a counter's past is not counted, and one that starts again loses nothing")
  mutating func increases() {
    kills(7, of: Self.server, at: 0)
    #expect(counts(at: 1) == [])
    kills(9, of: Self.server, at: 5)
    kills(1, of: Self.server, at: 10)
    ledger.note(.memoryKill, value: 4, of: Self.task, initial: 0, at: start + .seconds(10))
    #expect(counts(at: 11) == ["haproxy 3", "shop/web 4"])
  }

  @Test(
    "a killed task without the engine's mark is out of memory only if the machine has just counted a kill")
  mutating func unmarkedKill() {
    kills(0, of: Self.machine, at: 0)
    ledger.noteUnmarkedKill(of: Self.task, at: start + .seconds(5))
    #expect(counts(at: 30) == [])
    kills(1, of: Self.machine, at: 40)
    ledger.noteUnmarkedKill(of: Self.task, at: start + .seconds(40))
    #expect(counts(at: 70) == ["shop/web 1"])
  }

  @Test("the machine reports only the kills that no group explains, whichever counter is read first")
  mutating func machineKills() {
    for source in [Self.machine, Self.server] { kills(0, of: source, at: 0) }
    kills(1, of: Self.machine, at: 5)
    #expect(counts(at: 6) == [])
    ledger.noteOutOfMemoryExit(of: Self.task, wasKilled: true, at: start + .seconds(7))
    kills(1, of: Self.server, at: 60)
    kills(2, of: Self.machine, at: 65)
    #expect(counts(at: 100) == ["shop/web 1", "haproxy 1"])
    kills(3, of: Self.machine, at: 100)
    #expect(counts(at: 120) == ["shop/web 1", "haproxy 1", "machine 1"])
  }

  @Test(
    "a container's exit counts once, and not for a worker that was killed earlier",
    arguments: [(true, 6, 1), (true, 60, 2), (false, 60, 1)])
  mutating func exits(wasKilled: Bool, seconds: Int, count: Int) {
    kills(0, of: Self.task, at: 0)
    kills(1, of: Self.task, at: 5)
    ledger.noteOutOfMemoryExit(of: Self.task, wasKilled: wasKilled, at: start + .seconds(seconds))
    #expect(counts(at: 100) == ["shop/web \(count)"])
  }

  @Test("events end after an hour or with their service's version, and totals with the service")
  mutating func pruning() {
    for value: UInt64 in [0, 2] {
      for source in [Self.task, Self.server] { kills(value, of: source, at: 0) }
    }
    ledger.prune(containers: [], revisions: ["shop/web": [1, 2]], at: start + .seconds(10))
    #expect(counts(at: 10) == ["shop/web 2", "haproxy 2"])
    ledger.prune(containers: [], revisions: ["shop/web": [2]], at: start + .seconds(20))
    #expect(counts(at: 20) == ["haproxy 2"] && ledger.totals.count == 2)
    ledger.prune(containers: [], revisions: [:], at: start + .seconds(3_600))
    #expect(counts(at: 3_600) == [] && ledger.totals.keys.map(\.holder) == [Self.server.holder])
  }

  /// - Parameter files: by path. `TOP` stands for the directory that has them.
  private func withKernel(_ files: [String: String], _ body: (KernelFiles) -> Void) throws {
    let top = FileManager.default.temporaryDirectory.appending(path: "tercet-kernel-\(UUID())")
    defer { try? FileManager.default.removeItem(at: top) }
    for (path, text) in files {
      let file = top.appending(path: path)
      try FileManager.default.createDirectory(
        at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
      try Data(text.replacing("TOP", with: top.path).utf8).write(to: file)
    }
    body(KernelFiles(root: top.path))
  }

  @Test(
    "both versions of cgroups give a container's counters, and a shared group gives none",
    arguments: [
      [
        "self/mountinfo": "30 24 0:26 / TOP/v2 rw - cgroup2 cgroup2 rw\n",
        "7/cgroup": "0::/system.slice/docker-abc.scope/init.scope\n",
        "v2/system.slice/docker-abc.scope/memory.events": "max 90\noom 5\noom_kill 3\noom_group_kill 0\n",
        "v2/system.slice/docker-abc.scope/pids.events": "max 2\n",
        "v2/system.slice/docker-abc.scope/cgroup.procs": "7\n8\n",
      ],
      [
        "self/mountinfo": """
        30 24 0:26 / TOP/v2 rw - cgroup2 cgroup2 rw
        31 24 0:27 / TOP/memory rw - cgroup cgroup rw,memory
        32 24 0:28 / TOP/pids rw - cgroup cgroup rw,pids
        """,
        "7/cgroup": "8:pids:/docker/abc\n4:memory:/docker/abc\n0::/docker/abc\n",
        "memory/docker/abc/memory.oom_control": "oom_kill_disable 0\nunder_oom 0\noom_kill 3\n",
        "pids/docker/abc/pids.events": "max 2\n", "pids/docker/abc/cgroup.procs": "7\n8\n",
      ],
    ])
  func groups(files: [String: String]) throws {
    try withKernel(files) { kernel in
      let group = kernel.group(of: 7, named: "abc")
      #expect(group.counters.map(\.kind) == [.memoryKill, .refusedFork])
      #expect(group.counters.map(\.value) == [3, 2] && group.processes == [7, 8])
      #expect(kernel.group(of: 7, named: "haproxy.service").counters.isEmpty)
    }
  }

  @Test("the machine's counter and limits are read, but a container is not on the host")
  func wholeMachine() throws {
    let files = [
      "vmstat": "pgfault 5\noom_kill 4\n", "sys/fs/file-nr": "950\t0\t1000\n",
      "loadavg": "0.1 0.2 0.3 2/300 77\n",
      "sys/kernel/pid_max": "4194304\n", "sys/kernel/threads-max": "400\n", "2/comm": "sh\n",
    ]
    try withKernel(files) { kernel in
      #expect(kernel.machineKills.value == 4 && !kernel.isOnHost)
      #expect(
        kernel.machineLimits == [
          .init(.openFiles, holder: .machine, used: 950, limit: 1_000),
          .init(.threads, holder: .machine, used: 300, limit: 400),
        ])
    }
  }

  @Test("a process's open files are compared with its soft limit")
  func openFiles() throws {
    var own = rlimit()
    getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &own)
    let limit = try #require(KernelFiles().openFiles(of: getpid(), holder: .machine))
    #expect(limit.limit == UInt64(own.rlim_cur) && (3..<limit.limit).contains(limit.used))
  }
}
