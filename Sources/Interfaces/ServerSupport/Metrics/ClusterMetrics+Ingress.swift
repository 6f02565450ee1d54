import APIDocuments

extension ClusterMetrics {
  func writeIngresses(to text: inout PrometheusText) {
    let ingresses = reader.ingresses
    guard !ingresses.isEmpty else { return }
    text.family("tercet_ingress_held", .gauge, help: "1 if the node holds the stack's ingress.")
    for ingress in ingresses {
      for node in ingress.nodes {
        let value: Double = ingress.held && ingress.holder == node.name ? 1 : 0
        text.sample(value, labels: [MetricLabel("stack", ingress.stack), MetricLabel("node", node.name)])
      }
    }
  }
}
