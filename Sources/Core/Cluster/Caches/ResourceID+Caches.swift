extension ResourceID.Kind {
  public static let cache = ResourceID.Kind("cache", failure: .purgeFailed)
}

extension ResourceID {
  public static func cache(_ name: String) -> Self { Self(kind: .cache, name: name) }
}
