extension ResourceID.Kind {
  public static var network: Self { Self("network", label: "cluster network", failure: .networkFailed) }
}

extension ResourceID {
  public static var network: Self { Self(kind: .network, name: nil) }
}
