package import Cluster
internal import Support

// MARK: The containers that a backup freezes

/// A running container that can write to a volume.
package struct WritingContainer: Sendable {
  package let name: String
  /// The directory of its cgroup in the hierarchy that has the freezer; nil if this process cannot see it.
  package let controlGroup: String?
  /// How long a health check can be delayed without failing; nil if the container has none.
  package let tolerance: Swift.Duration?
}

extension DockerEngine {
  /// Tasks, jobs, one-off containers and those that Tercet did not start.
  package func writers(of storage: Mount, at directory: String) async throws -> [WritingContainer] {
    var writers: [WritingContainer] = []
    for name in try await containers(using: storage, at: directory, writing: true, orAbove: true) {
      if let writer = try await writer(named: name), writer.controlGroup != nil {
        writers.append(writer)
      } else if let writer = try await writer(named: name) {
        // The second look tells a hidden cgroup from that of a container which was just ending.
        writers.append(writer)
      }
    }
    return writers
  }

  /// The writing container, or nil if the container has ended, or if freezing it would freeze this process.
  private func writer(named name: String) async throws -> WritingContainer? {
    let answer = try await client.send(
      EngineRequest(.get, "/containers/\(percentEncoded(name))/json", what: "inspect the container \(name)"))
    guard answer.status != 404 else { return nil }
    let details = try answer.decode(ContainerDetails.self)
    guard !contents(of: "/proc/self/cgroup").contains(details.id) else { return nil }
    guard let id = details.state.process, id > 0,
      let process = ContainerProcess(id, container: details.id, in: processDirectory)
    else {
      let isHidden = details.state.process ?? 0 > 0
      return isHidden ? WritingContainer(name: name, controlGroup: nil, tolerance: nil) : nil
    }
    let group = ControlGroup(
      controller: "freezer", groups: process.head(of: "cgroup"), mounts: contents(of: "/proc/self/mountinfo"))
    return WritingContainer(
      name: name, controlGroup: group?.enclosing(named: details.id).map { String($0.file("").dropLast()) },
      tolerance: try answer.decode(CheckTimes.self).tolerance)
  }
}

/// The parts of `GET /containers/{id}/json` that tell how long health checks may take, and have taken.
private struct CheckTimes: Decodable {
  struct Config: Decodable {
    let healthcheck: ContainerDetails.CheckSettings?
    enum CodingKeys: String, CodingKey { case healthcheck = "Healthcheck" }
  }

  struct State: Decodable {
    let health: Health?
    enum CodingKeys: String, CodingKey { case health = "Health" }
  }

  struct Health: Decodable {
    let checks: [Check]?
    enum CodingKeys: String, CodingKey { case checks = "Log" }
  }

  struct Check: Decodable {
    let start: String?
    let end: String?

    enum CodingKeys: String, CodingKey {
      case start = "Start"
      case end = "End"
    }

    var nanoseconds: Int64? {
      guard let start = Timestamp.nanoseconds(start ?? ""), let end = Timestamp.nanoseconds(end ?? "") else {
        return nil
      }
      return end - start
    }
  }

  let config: Config
  let state: State

  enum CodingKeys: String, CodingKey {
    case config = "Config"
    case state = "State"
  }

  /// Half of the time that a usual check leaves of its timeout. A check's recorded time includes the start of its
  /// command, which newer engines do not count, so a tenth of the timeout is always granted.
  var tolerance: Swift.Duration? {
    guard let health = state.health else { return nil }
    let timeout = config.healthcheck?.timeout.flatMap { $0 > 0 ? $0 : nil } ?? 30_000_000_000
    let times = (health.checks ?? []).compactMap(\.nanoseconds).sorted()
    let usual = times.isEmpty ? 0 : max(0, times[times.count / 2])
    return .milliseconds(max(1, max((timeout - usual) / 2, timeout / 10) / 1_000_000))
  }
}
