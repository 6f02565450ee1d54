import APIDocuments

extension ClusterMetrics {
  func writeJobs(to text: inout PrometheusText) {
    let jobs = reader.jobs
    guard !jobs.isEmpty else { return }
    func write(_ name: String, _ help: String, _ value: (JobStatus) -> Double?) {
      text.family(name, .gauge, help: help)
      for job in jobs {
        // Prometheus gives every series a label `job` of its own.
        if let value = value(job) { text.sample(value, labels: [MetricLabel("service", job.name)]) }
      }
    }
    write("tercet_job_runs_active", "Runs of the job that are waiting or running.") {
      Double($0.active.count)
    }
    write("tercet_job_problems", "Problems of the job, such as a failed or missed run; see tercet status.") {
      Double($0.problems.count)
    }
    write("tercet_job_last_success_timestamp_seconds", "When the job's latest successful run ended.") {
      $0.lastSuccessMilliseconds.map { Double($0) / 1_000 }
    }
  }
}
