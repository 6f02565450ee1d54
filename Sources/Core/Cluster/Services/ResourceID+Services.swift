extension ResourceID.Kind {
  public static let container = ResourceID.Kind("container", failure: .containerFailed)
  public static let image = ResourceID.Kind("image", failure: .imagePullFailed)
}

extension ResourceID {
  public static let balancer = Self(kind: Kind("balancer", failure: .balancerFailed), name: nil)
  public static func container(_ name: String) -> Self { Self(kind: .container, name: name) }
  public static func image(_ name: String) -> Self { Self(kind: .image, name: name) }
}
