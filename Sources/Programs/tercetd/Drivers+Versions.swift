import APIDocuments
import DockerEngine
import LegoClient
import LoadBalancer
import ManagerRuntime
import PostgresServer
import Support
import VarnishCache
import VolumeStore

import struct Timing.DurationText

extension Drivers {
  /// The limit is below the time for which a client waits for the whole answer.
  private static let versionLimit = Duration.seconds(3)

  /// Asks each managed program now, so that the answer follows an upgrade. A failure is part of the answer.
  func programVersions(of processes: [HostProcess], isManager: Bool) async -> [ProgramVersion] {
    async let docker = Self.ask(.docker) {
      guard let engine = try await containers?.information() else { return [] }
      let installed = await processes.installedVersion(of: .dockerd, option: "--version")
      var found = ProgramVersion(.docker, text: engine.version, installed: installed)
      found.imageStore = engine.usesContainerdStore ? "containerd" : "classic"
      found.firewallBackend = engine.firewallBackend
      return [found]
    }
    async let haproxy = Self.ask(.haproxy) {
      guard let balancer else { return [] }
      let installed = await processes.installedVersion(of: .haproxy, option: "-v")
      return [ProgramVersion(.haproxy, text: try await balancer.version(), installed: installed)]
    }
    async let varnish = Self.ask(.varnish) {
      guard let running = try await caches?.ownVersion() else { return [] }
      let installed = await processes.installedVersion(of: .varnishd, option: "-V")
      return [ProgramVersion(.varnish, text: running, installed: installed)]
    }
    async let postgres = Self.ask(.postgres) {
      guard let databases else { return [] }
      async let running = databases.runningVersions()
      let installed = try await databases.postgresVersions()
      return ProgramVersion.postgres(running: await running, installed: installed)
    }
    async let pgbackrest = Self.ask(.pgbackrest) {
      try await databases?.pgBackRestVersion().map { [ProgramVersion(.pgbackrest, text: $0)] } ?? []
    }
    async let lego = Self.ask(.lego) {
      guard isManager else { return [] }
      return [ProgramVersion(.lego, text: try await Lego.version())]
    }
    async let restic = Self.ask(.restic) {
      guard let volumes else { return [] }
      return [ProgramVersion(.restic, text: try await volumes.resticVersion())]
    }
    let answers = await [docker, haproxy, varnish, postgres, pgbackrest, lego, restic]
    return answers.flatMap(\.self)
  }

  /// The question runs in a task of its own, because a driver may not notice a cancellation before its own timeout.
  private static func ask(
    _ program: HostProgram, _ question: @escaping @Sendable () async throws -> [ProgramVersion]
  ) async -> [ProgramVersion] {
    let (answers, continuation) = AsyncStream<[ProgramVersion]>.makeStream()
    let asking = Task {
      do { continuation.yield(try await question()) } catch {
        continuation.yield([ProgramVersion(program, error: "\(error)")])
      }
    }
    defer { asking.cancel() }
    let answer = try? await withDeadline(versionLimit) { await answers.first { _ in true } }
    return answer ?? [ProgramVersion(program, error: "no answer within \(DurationText(versionLimit))")]
  }
}
