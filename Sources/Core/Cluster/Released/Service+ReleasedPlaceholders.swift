extension Service {
  /// Below `FeatureLevel.limitsPlaceholders`, a service's placeholders may expand to any size.
  func releasedUnknownPlaceholders(at level: FeatureLevel) -> [String] {
    guard level >= .fullStackFormat else { return template.placeholdersBeyondBasicSet() }
    return template.checkPlaceholders(serviceLabels: labels, limit: .max).unknown
  }
}
