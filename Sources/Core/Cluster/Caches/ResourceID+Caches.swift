extension ResourceID.Kind {
  public static var cache: Self { Self("cache", failure: .purgeFailed) }
}

extension ResourceID {
  public static func cache(_ name: String) -> Self { Self(kind: .cache, name: name) }
}
