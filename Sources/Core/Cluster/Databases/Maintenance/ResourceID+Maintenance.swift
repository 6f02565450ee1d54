extension ResourceID.Kind {
  public static var databaseCheckpoint: Self {
    Self("databaseCheckpoint", label: "checkpoint of database", failure: .databaseStepFailed)
  }
  public static var databaseReaders: Self {
    Self("databaseReaders", label: "readers of database", failure: .databaseStepFailed)
  }
  public static var databaseUpgrade: Self {
    Self("databaseUpgrade", label: "upgrade of database", failure: .databaseStepFailed)
  }
  public static var databaseTables: Self {
    Self("databaseTables", label: "tables of database", failure: .databaseStepFailed)
  }
  public static var databaseVacuum: Self {
    Self("databaseVacuum", label: "vacuum of database", failure: .databaseStepFailed)
  }
}

extension ResourceID {
  public static func maintenance(_ kind: Kind, of database: String) -> Self {
    Self(kind: kind, name: database)
  }
}
