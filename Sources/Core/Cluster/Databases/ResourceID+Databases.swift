extension ResourceID.Kind {
  public static let database = ResourceID.Kind("database", failure: .databaseStepFailed)
  public static let databaseParameters = ResourceID.Kind(
    "databaseParameters", label: "parameters of database", failure: .databaseStepFailed)
}

extension ResourceID {
  public static func database(_ name: String) -> Self { Self(kind: .database, name: name) }
  public static func databaseParameters(_ name: String) -> Self {
    Self(kind: .databaseParameters, name: name)
  }
}
