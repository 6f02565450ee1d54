extension ResourceID.Kind {
  public static let network = ResourceID.Kind("network", label: "cluster network", failure: .networkFailed)
}

extension ResourceID {
  public static var network: Self { Self(kind: .network, name: nil) }
}
