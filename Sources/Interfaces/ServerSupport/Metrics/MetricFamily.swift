import Manager

/// One metric with all its samples, as a scrape finds it.
package struct MetricFamily: Sendable {
  package struct Sample: Sendable {
    package var value: Double
    /// `_bucket`, `_sum` or `_count` in a histogram.
    package var suffix: String
    package var labels: [MetricLabel]

    package init(_ value: Double, suffix: String = "", labels: [MetricLabel]) {
      self.value = value
      self.suffix = suffix
      self.labels = labels
    }
  }

  package var name: String
  package var type: PrometheusText.MetricType
  package var help: String
  package var samples: [Sample]

  package init(_ name: String, _ type: PrometheusText.MetricType, help: String, samples: [Sample] = []) {
    self.name = name
    self.type = type
    self.help = help
    self.samples = samples
  }
}

extension PrometheusText {
  /// Everything that a manager exports.
  package init(scraping gateway: any ManagerGateway, registry: MetricsRegistry, version: String) async {
    self.init()
    let view = await gateway.view()
    // A worker knows too little of the cluster.
    if !view.isWorker { ClusterMetrics(reader: ViewReader(view), version: version).write(to: &self) }
    ProcessMetrics.write(to: &self)
    registry.write(to: &self)
    for collected in await registry.collect() where !collected.samples.isEmpty {
      family(collected.name, collected.type, help: collected.help)
      for each in collected.samples { sample(each.value, suffix: each.suffix, labels: each.labels) }
    }
  }
}
