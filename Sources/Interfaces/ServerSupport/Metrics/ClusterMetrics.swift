import APIDocuments
import Cluster
import Manager
import Raft

/// The cluster's metrics in Prometheus format, as this manager sees them. Each manager exports the whole
/// cluster, so scraping one is enough; only per-manager metrics (`tercet_raft_…`) differ.
package struct ClusterMetrics {
  let reader: ViewReader
  let version: String

  package init(reader: ViewReader, version: String) {
    self.reader = reader
    self.version = version
  }

  package func write(to text: inout PrometheusText) {
    writeBuild(to: &text)
    writeRaft(to: &text)
    writeManagers(to: &text)
    writeDataPaths(to: &text)
    writeProblems(to: &text)
    writeServices(to: &text)
    writeJobs(to: &text)
    writeIngresses(to: &text)
    writeCertificates(to: &text)
    writeDatabases(to: &text)
    writeBackups(to: &text)
    writeCaches(to: &text)
  }

  private func writeBuild(to text: inout PrometheusText) {
    text.single(
      "tercet_build_info", .gauge, help: "Always 1; the labels give the version, cluster and node.", 1,
      labels: [
        MetricLabel("version", version), MetricLabel("cluster", reader.state.cluster),
        MetricLabel("node", reader.view.node),
      ])
  }

  private func writeRaft(to text: inout PrometheusText) {
    let leadership = reader.view.leadership
    text.single("tercet_raft_term", .gauge, help: "The term of the Raft log.", Double(leadership.term))
    text.single(
      "tercet_raft_commit_index", .gauge, help: "Entries up to this index are on a majority's disks.",
      Double(reader.view.commitIndex))
    text.single(
      "tercet_raft_applied_index", .gauge, help: "Entries up to this index are applied here.",
      Double(reader.state.appliedIndex))
    text.single(
      "tercet_raft_is_leader", .gauge, help: "1 if this manager is the leader.", leadership.isLeader ? 1 : 0)
    text.single(
      "tercet_raft_has_leader", .gauge, help: "1 if this manager knows a leader.",
      leadership.leader == nil ? 0 : 1)
  }

  private func writeManagers(to text: inout PrometheusText) {
    text.family(
      "tercet_manager_reachable", .gauge, help: "1 if this manager has recently heard from the labelled one.")
    for manager in reader.view.managers {
      text.sample(
        manager.isReachable ? 1 : 0,
        labels: [MetricLabel("manager", manager.name), MetricLabel("zone", manager.zone)])
    }
    text.family("tercet_node_lost", .gauge, help: "1 if the node counts as lost.")
    for node in reader.state.nodes.values {
      text.sample(
        node.health == .lost ? 1 : 0,
        labels: [MetricLabel("node", node.name), MetricLabel("zone", node.zone)])
    }
    text.family("tercet_node_reaches_outside", .gauge, help: "1 if the node's probe reaches the outside.")
    for node in reader.state.nodes.values {
      guard let outside = reader.freshReport(of: node.name)?.outside else { continue }
      text.sample(
        outside.isReachable ? 1 : 0, labels: [MetricLabel("node", node.name), MetricLabel("zone", node.zone)])
    }
    text.family(
      "tercet_node_problems", .gauge,
      help: "Problems of the node, including fallbacks used in the last hour; see tercet status.")
    for received in reader.view.reports {
      text.sample(
        Double(received.report.problems.count { !$0.code.isAdvisory }),
        labels: [MetricLabel("node", received.report.description.name)])
    }
  }

  private func writeProblems(to text: inout PrometheusText) {
    text.family("tercet_problems", .gauge, help: "Problems in tercet status, by code and node.")
    let groups = Dictionary(grouping: reader.status.problemDetails ?? []) {
      [$0.code.rawValue, $0.node ?? ""]
    }
    for (key, problems) in groups.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
      text.sample(Double(problems.count), labels: [MetricLabel("code", key[0]), MetricLabel("node", key[1])])
    }
  }

  private func writeDataPaths(to text: inout PrometheusText) {
    text.family(
      "tercet_data_path_broken", .gauge, help: "1 if the labelled step of the node's data path fails.")
    let judge = reader.view.servingJudge()
    for node in reader.state.nodes.values {
      guard let path = reader.dataPath(of: node.name, judge) else { continue }
      for step in ["name", "service", "database", "peer", "probe"] {
        text.sample(
          path.faults.contains { $0.step.rawValue == step } ? 1 : 0,
          labels: [MetricLabel("node", node.name), MetricLabel("zone", node.zone), MetricLabel("step", step)])
      }
    }
  }

  private func writeServices(to text: inout PrometheusText) {
    let services = reader.services()
    func labels(_ service: ServiceStatus) -> [MetricLabel] { [MetricLabel("service", service.name)] }
    text.family("tercet_service_tasks_wanted", .gauge, help: "Desired tasks of the service.")
    for service in services { text.sample(Double(service.desired), labels: labels(service)) }
    text.family("tercet_service_tasks_serving", .gauge, help: "Tasks of the service that are ready.")
    for service in services { text.sample(Double(service.serving), labels: labels(service)) }
    text.family(
      "tercet_service_converged", .gauge, help: "1 if the service has reached its desired state.")
    for service in services { text.sample(service.converged ? 1 : 0, labels: labels(service)) }
    text.family(
      "tercet_service_rollout_failures", .gauge, help: "Tasks that failed in the service's last rollout.")
    for service in services {
      text.sample(Double(service.rollout?.failures ?? 0), labels: labels(service))
    }
  }

  private func writeDatabases(to text: inout PrometheusText) {
    let databases = reader.databases()
    func labels(_ database: DatabaseStatus) -> [MetricLabel] { [MetricLabel("database", database.name)] }
    text.family(
      "tercet_database_mode", .gauge, help: "Always 1; the label gives the database's committed mode.")
    for database in databases {
      text.sample(1, labels: labels(database) + [MetricLabel("mode", "\(database.mode)")])
    }
    text.family(
      "tercet_database_epoch", .gauge, help: "Increases with each state transition of the database.")
    for database in databases { text.sample(Double(database.epoch), labels: labels(database)) }
    text.family(
      "tercet_database_writable", .gauge, help: "1 if the primary's server reports that it accepts writes.")
    for database in databases { text.sample(database.writable ? 1 : 0, labels: labels(database)) }
    text.family(
      "tercet_database_replicated", .gauge, help: "1 if every acknowledged commit is on two nodes.")
    for database in databases { text.sample(database.replicated ? 1 : 0, labels: labels(database)) }
    text.family(
      "tercet_database_findings", .gauge,
      help: "The number of findings of this kind on the database's servers.")
    for database in databases {
      let found = database.servers.flatMap { $0.findings ?? [] }
      for (kind, name) in DatabaseStatus.Finding.Kind.names {
        text.sample(
          Double(found.count { $0.kind == kind }), labels: labels(database) + [MetricLabel("kind", name)])
      }
    }
    text.family(
      "tercet_database_standby_lag_bytes", .gauge,
      help: "Bytes of the primary's WAL that the standby has not replayed.")
    for database in databases {
      for server in database.servers {
        guard let lag = server.lagBytes else { continue }
        text.sample(Double(lag), labels: labels(database) + [MetricLabel("node", server.node)])
      }
    }
  }

  private func writeCaches(to text: inout PrometheusText) {
    let caches = reader.caches
    func labels(_ cache: CacheStatus) -> [MetricLabel] {
      [MetricLabel("cache", cache.name), MetricLabel("node", cache.node)]
    }
    text.family("tercet_cache_reachable", .gauge, help: "1 if the cache's node reports and reaches it.")
    for cache in caches { text.sample(cache.reachable ? 1 : 0, labels: labels(cache)) }
    text.family(
      "tercet_cache_position_index", .gauge, help: "Purges up to this index of the log are applied there.")
    for cache in caches { text.sample(Double(cache.position), labels: labels(cache)) }
    text.family(
      "tercet_cache_pending_purges", .gauge,
      help: "Purges pending for the cache; missing when it needs a full flush.")
    for cache in caches {
      guard let lag = cache.lag else { continue }
      text.sample(Double(lag), labels: labels(cache))
    }
    text.family("tercet_cache_bans", .gauge, help: "Bans on the cache's list.")
    for cache in caches {
      guard let bans = cache.bans else { continue }
      text.sample(Double(bans), labels: labels(cache))
    }
    text.family(
      "tercet_cache_stale_seconds", .gauge,
      help: "Age of the cache's oldest pending purge; missing when unknown.")
    for cache in caches {
      guard let stale = cache.staleMilliseconds else { continue }
      text.sample(Double(stale) / 1_000, labels: labels(cache))
    }
    writeCounts(of: caches, labels, to: &text)
    text.single(
      "tercet_purge_last_index", .gauge, help: "The index of the newest purge; compare with the caches'.",
      Double(reader.state.purges.last))
  }
  private func writeCounts(
    of caches: [CacheStatus], _ labels: (CacheStatus) -> [MetricLabel], to text: inout PrometheusText
  ) {
    let families: [(String, PrometheusText.MetricType, String, KeyPath<CacheCounts, UInt64>)] = [
      ("tercet_cache_objects", .gauge, "Objects the cache holds.", \.objects),
      ("tercet_cache_hits_total", .counter, "Requests served from the cache.", \.hits),
      ("tercet_cache_misses_total", .counter, "Requests that the cache fetched from the backend.", \.misses),
    ]
    for (name, type, help, path) in families {
      text.family(name, type, help: help)
      for cache in caches {
        guard let counts = cache.counts else { continue }
        text.sample(Double(counts[keyPath: path]), labels: labels(cache))
      }
    }
  }
}
