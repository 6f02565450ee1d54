extension ResourceID.Kind {
  public static let cluster = ResourceID.Kind("cluster", failure: .other)
  public static let manager = ResourceID.Kind("manager", failure: .other)
}

extension ResourceID {
  public static var cluster: Self { Self(kind: .cluster, name: nil) }
  public static func manager(_ name: String) -> Self { Self(kind: .manager, name: name) }
}
