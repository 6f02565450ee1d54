import APIDocuments

extension ClusterMetrics {
  func writeCertificates(to text: inout PrometheusText) {
    let certificates = reader.certificates
    guard !certificates.isEmpty else { return }
    func write(_ name: String, _ help: String, _ value: (CertificateStatus) -> Double) {
      text.family(name, .gauge, help: help)
      for entry in certificates {
        text.sample(value(entry), labels: [MetricLabel("certificate", entry.name)])
      }
    }
    write(
      "tercet_stack_certificate_expiry_timestamp_seconds",
      "When the certificate of a stack or route expires; 0 until one is issued."
    ) { Double($0.notAfterMilliseconds ?? 0) / 1_000 }
    write("tercet_stack_certificate_order_failures", "Orders of the certificate that failed in a row.") {
      Double($0.failures)
    }
  }
}
