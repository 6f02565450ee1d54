extension ResourceID {
  public static let network = Self(
    kind: Kind("network", label: "cluster network", failure: .networkFailed), name: nil)
}
