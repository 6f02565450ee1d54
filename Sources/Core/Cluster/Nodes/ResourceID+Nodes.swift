extension ResourceID.Kind {
  public static let manager = ResourceID.Kind("manager", failure: .other)
}

extension ResourceID {
  public static let cluster = Self(kind: Kind("cluster", failure: .other), name: nil)
  public static func manager(_ name: String) -> Self { Self(kind: .manager, name: name) }
}
