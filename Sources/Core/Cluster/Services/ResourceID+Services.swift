extension ResourceID.Kind {
  public static let container = ResourceID.Kind("container", failure: .containerFailed)
  public static let earlyCheck = ResourceID.Kind(
    "early_check", label: "early check", failure: .containerFailed)
  public static let image = ResourceID.Kind("image", failure: .imagePullFailed)
  public static let anonymousVolume = ResourceID.Kind(
    "anonymous_volume", label: "anonymous volume", failure: .containerFailed)
}

extension ResourceID {
  public static let balancer = Self(kind: Kind("balancer", failure: .balancerFailed), name: nil)
  public static func container(_ name: String) -> Self { Self(kind: .container, name: name) }
  public static func earlyCheck(of container: String) -> Self { Self(kind: .earlyCheck, name: container) }
  public static func image(_ name: String) -> Self { Self(kind: .image, name: name) }
  public static func anonymousVolume(_ name: String) -> Self { Self(kind: .anonymousVolume, name: name) }
}
