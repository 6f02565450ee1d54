extension ResourceID.Kind {
  public static let databaseCheckpoint = ResourceID.Kind(
    "databaseCheckpoint", label: "checkpoint of database", failure: .databaseStepFailed)
  public static let databaseReaders = ResourceID.Kind(
    "databaseReaders", label: "readers of database", failure: .databaseStepFailed)
  public static let databaseUpgrade = ResourceID.Kind(
    "databaseUpgrade", label: "upgrade of database", failure: .databaseStepFailed)
  public static let databaseTables = ResourceID.Kind(
    "databaseTables", label: "tables of database", failure: .databaseStepFailed)
  public static let databaseVacuum = ResourceID.Kind(
    "databaseVacuum", label: "vacuum of database", failure: .databaseStepFailed)
}

extension ResourceID {
  public static func maintenance(_ kind: Kind, of database: String) -> Self {
    Self(kind: kind, name: database)
  }
}
