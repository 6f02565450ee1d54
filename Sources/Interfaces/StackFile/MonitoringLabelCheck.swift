internal import Cluster
internal import MonitoringLabels

/// Checks the labels that configure uptime checks, metrics discovery and OpenTelemetry.
enum MonitoringLabelCheck {
  static func check(_ service: Service, at field: Field) {
    for error in MonitoringLabels(service.labels).errors { field.keyElement.error(error) }
    for label in service.template.labels where MonitoringLabels.isDeployLabel(label.name) {
      field.keyElement.error(
        "the label `\(label.name)` has no effect here", remedy: "put it in `deploy.labels`")
    }
    let name = MonitoringLabels.openTelemetry
    if service.labels[name] != nil {
      field.keyElement.error(
        "the label `\(name)` has no effect in `deploy.labels`", remedy: "put it in the service's `labels`")
    }
    if let value = service.template.labels[name], value != "true", value != "false" {
      field.keyElement.error("the label `\(name)` must be true or false")
    }
  }
}
