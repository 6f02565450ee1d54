extension Stack {
  /// Whether it uses parts of Docker's format that programs below `FeatureLevel.fullStackFormat` cannot read or apply.
  public var needsFullFormat: Bool {
    services.contains { service in
      let template = service.template
      return template.options != nil || template.mounts.contains { $0.options != nil }
        || template.ports.contains { $0.published == 0 || $0.transport == .sctp }
        || service.placement.constraints.contains { $0.attribute == .address }
        || !template.placeholdersBeyondBasicSet().isEmpty
    }
  }
}

extension Service {
  /// Below `FeatureLevel.limitsPlaceholders` they may expand to any size.
  func releasedUnknownPlaceholders(at level: FeatureLevel) -> [String] {
    guard level >= .fullStackFormat else { return template.placeholdersBeyondBasicSet() }
    return template.checkPlaceholders(serviceLabels: labels, limit: .max).unknown
  }
}
