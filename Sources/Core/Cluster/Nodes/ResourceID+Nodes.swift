extension ResourceID.Kind {
  public static var cluster: Self { Self("cluster", failure: .other) }
  public static var manager: Self { Self("manager", failure: .other) }
}

extension ResourceID {
  public static var cluster: Self { Self(kind: .cluster, name: nil) }
  public static func manager(_ name: String) -> Self { Self(kind: .manager, name: name) }
}
