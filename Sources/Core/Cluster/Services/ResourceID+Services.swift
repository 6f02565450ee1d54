extension ResourceID.Kind {
  public static var balancer: Self { Self("balancer", failure: .balancerFailed) }
  public static var container: Self { Self("container", failure: .containerFailed) }
  public static var image: Self { Self("image", failure: .imagePullFailed) }
}

extension ResourceID {
  public static var balancer: Self { Self(kind: .balancer, name: nil) }
  public static func container(_ name: String) -> Self { Self(kind: .container, name: name) }
  public static func image(_ name: String) -> Self { Self(kind: .image, name: name) }
}
