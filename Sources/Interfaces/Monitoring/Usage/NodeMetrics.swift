import APIDocuments
import Cluster
import ServerSupport

/// The metrics that each manager has for its own node. Queries add them up over all managers.
enum NodeMetrics {
  private typealias Samples = [MetricFamily.Sample]

  /// The upper bounds of the buckets of response times.
  private static let boundsMilliseconds = [
    5, 10, 25, 50, 100, 250, 500, 1_000, 2_000, 3_000, 5_000, 10_000, 30_000, 60_000,
  ]

  static func families(_ usage: NodeUsage) -> [MetricFamily] {
    let node = [MetricLabel("node", usage.node), MetricLabel("zone", usage.zone)]
    func services(_ value: (NodeUsage.Service) -> Double?) -> Samples {
      usage.services.compactMap { each in
        value(each).map { .init($0, labels: [MetricLabel("service", each.name)] + node) }
      }
    }
    func tasks(_ value: (NodeUsage.Task) -> Double?) -> Samples {
      usage.tasks.compactMap { task in
        let labels = [MetricLabel("service", task.service), MetricLabel("task", task.id)]
        return value(task).map { .init($0, labels: labels + node) }
      }
    }
    let requests: Samples = usage.services.flatMap { service in
      service.responses.enumerated().map { index, count in
        .init(
          Double(count),
          labels: [MetricLabel("service", service.name), MetricLabel("code", "\(index + 1)xx")] + node)
      }
    }
    let durations: Samples = usage.services.flatMap { service in
      histogram(
        service.responseTimes ?? ResponseTimes(), labels: [MetricLabel("service", service.name)] + node)
    }
    return [
      .init(
        "tercet_service_requests_total", .counter, help: "HTTP responses by status class.", samples: requests),
      .init(
        "tercet_service_connections_total", .counter, help: "Connections passed through as TCP.",
        samples: services { Double($0.connections) }),
      .init(
        "tercet_service_response_seconds", .gauge,
        help: "Mean response time in the last seconds with responses.",
        samples: services { $0.responseMilliseconds.map { Double($0) / 1e3 } }),
      .init(
        "tercet_service_request_duration_seconds", .histogram,
        help: "Time until the response's header, of the requests that enter at this node.", samples: durations
      ),
      .init(
        "tercet_service_requests_in_flight", .gauge,
        help: "Requests that have entered at this node and wait for their response's header.",
        samples: services { $0.requestsInFlight.map { Double($0) } }),
      .init(
        "tercet_service_restarts_total", .counter,
        help: "Tasks that ended or became unhealthy, and are replaced.",
        samples: services { Double($0.restarts) }),
      .init(
        "tercet_service_oom_kills_total", .counter,
        help: "Processes of tasks that the kernel killed for lack of memory.",
        samples: services { Double($0.outOfMemoryKills) }),
      .init(
        "tercet_task_cpu_seconds_total", .counter, help: "Processor time of the task's container.",
        samples: tasks { Double($0.cpuNanoseconds) / 1e9 }),
      .init(
        "tercet_task_cpu_limit_cores", .gauge, help: "The task's processor limit, if it has one.",
        samples: tasks { $0.cpuLimit.map { Double($0) / 1e9 } }),
      .init(
        "tercet_task_memory_bytes", .gauge,
        help: "Memory of the task's container, without inactive page cache.",
        samples: tasks { Double($0.memoryBytes) }),
      .init(
        "tercet_task_memory_limit_bytes", .gauge, help: "The task's memory limit, if it has one.",
        samples: tasks { $0.memoryLimitBytes.map { Double($0) } }),
    ]
  }

  /// Most services never get a request at a given node, so a histogram without responses has no series.
  private static func histogram(_ times: ResponseTimes, labels: [MetricLabel]) -> Samples {
    guard times.count > 0 else { return [] }
    func bucket(_ count: UInt64, upTo bound: String) -> MetricFamily.Sample {
      .init(Double(count), suffix: "_bucket", labels: labels + [MetricLabel("le", bound)])
    }
    var samples = boundsMilliseconds.map {
      bucket(times.count(withinMilliseconds: $0), upTo: PrometheusText.number(Double($0) / 1e3))
    }
    samples.append(bucket(times.count, upTo: "+Inf"))
    samples.append(.init(times.totalMilliseconds / 1e3, suffix: "_sum", labels: labels))
    samples.append(.init(Double(times.count), suffix: "_count", labels: labels))
    return samples
  }

  static func family(_ totals: [DisruptionLedger.Key: UInt64], of node: MonitoredNode) -> MetricFamily {
    let rows = totals.map { key, count in
      (names: [key.kind.rawValue, key.holder.service ?? "", key.holder.server ?? ""], count: count)
    }
    let samples: Samples = rows.sorted { $0.names.lexicographicallyPrecedes($1.names) }.map { row in
      let labels = zip(["kind", "service", "server", "node", "zone"], row.names + [node.name, node.zone])
      return .init(Double(row.count), labels: labels.map { MetricLabel($0, $1) })
    }
    return .init(
      "tercet_disruptions_total", .counter,
      help: "Kills for lack of memory, refused forks and restarts after a failure.", samples: samples)
  }

  static func families(_ own: NodeMonitoring) -> [MetricFamily] {
    let node = [MetricLabel("node", own.node), MetricLabel("zone", own.zone)]
    func probes(_ value: (NodeMonitoring.Probe) -> Double?) -> Samples {
      // A route of a service without a ready task was not requested.
      own.probes.filter { $0.isRoute != true || !$0.isNew }.compactMap { probe in
        value(probe).map {
          .init($0, labels: [MetricLabel("service", probe.service), MetricLabel("check", probe.name)] + node)
        }
      }
    }
    func disks(_ value: (NodeMonitoring.Disk) -> UInt64?) -> Samples {
      own.disks.compactMap { disk in
        value(disk).map { .init(Double($0), labels: [MetricLabel("use", disk.use)] + node) }
      }
    }
    return [
      .init(
        "tercet_uptime_up", .gauge, help: "1 if this node reaches the check's URL.",
        samples: probes { $0.failure == nil ? 1 : 0 }),
      .init(
        "tercet_uptime_latency_seconds", .gauge, help: "Time of the last probe that succeeded.",
        samples: probes { $0.latencyMilliseconds.map { Double($0) / 1e3 } }),
      .init(
        "tercet_uptime_certificate_expiry_timestamp_seconds", .gauge,
        help: "When the URL's certificate expires.",
        samples: probes { $0.certificateExpiresMilliseconds.map { Double($0) / 1e3 } }),
      .init(
        "tercet_disk_free_bytes", .gauge, help: "Free space on a disk that Tercet uses.",
        samples: disks { $0.freeBytes }),
      .init(
        "tercet_disk_size_bytes", .gauge, help: "Size of a disk that Tercet uses.",
        samples: disks { $0.sizeBytes }),
      .init(
        "tercet_disk_free_inodes", .gauge, help: "Free inodes on a disk that Tercet uses.",
        samples: disks(\.freeInodes)),
      .init(
        "tercet_disk_inodes", .gauge, help: "All inodes of a disk that Tercet uses.", samples: disks(\.inodes)
      ),
      .init(
        "tercet_certificate_expiry_timestamp_seconds", .gauge,
        help: "When the manager's certificate or its authority's expires.",
        samples: own.certificateExpiresMilliseconds.map { [.init(Double($0) / 1e3, labels: node)] } ?? []),
    ]
  }
}
