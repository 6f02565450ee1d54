internal import Timing

/// The resource usage of a running container.
package struct ContainerStatistics: Sendable {
  package var cpuNanoseconds: UInt64
  /// The memory in use, without the page cache that the kernel would reclaim first.
  package var memoryBytes: UInt64
}

extension DockerEngine {
  /// The statistics, or nil when the container does not run any more.
  package func statistics(of container: String) async throws -> ContainerStatistics? {
    let request = EngineRequest(
      .get, "/containers/\(percentEncoded(container))/stats", query: ["stream": "false", "one-shot": "true"],
      what: "read a container's statistics"
    ).timeout(.seconds(2))
    let answer = try await client.send(request).decode(StatisticsAnswer.self)
    guard let memory = answer.memory, let usage = memory.usage else { return nil }
    // The first key is that of cgroup v1.
    let cache = memory.stats?["total_inactive_file"] ?? memory.stats?["inactive_file"] ?? 0
    return ContainerStatistics(
      cpuNanoseconds: answer.cpu?.usage?.total ?? 0, memoryBytes: cache < usage ? usage - cache : usage)
  }
}

/// The answer to `GET /containers/{id}/stats`.
private struct StatisticsAnswer: Decodable {
  struct Memory: Decodable {
    let usage: UInt64?
    let stats: [String: UInt64]?
  }

  struct CPU: Decodable {
    struct Usage: Decodable {
      let total: UInt64?
      enum CodingKeys: String, CodingKey { case total = "total_usage" }
    }

    let usage: Usage?
    enum CodingKeys: String, CodingKey { case usage = "cpu_usage" }
  }

  let memory: Memory?
  let cpu: CPU?

  enum CodingKeys: String, CodingKey {
    case memory = "memory_stats"
    case cpu = "cpu_stats"
  }
}
