extension ResourceID.Kind {
  public static var database: Self { Self("database", failure: .databaseStepFailed) }
  public static var databaseParameters: Self {
    Self("databaseParameters", label: "parameters of database", failure: .databaseStepFailed)
  }
}

extension ResourceID {
  public static func database(_ name: String) -> Self { Self(kind: .database, name: name) }
  public static func databaseParameters(_ name: String) -> Self {
    Self(kind: .databaseParameters, name: name)
  }
}
