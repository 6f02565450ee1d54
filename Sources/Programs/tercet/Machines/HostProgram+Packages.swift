import APIDocuments

extension HostProgram {
  /// An argument of `MachineScript.installMissing`.
  ///
  /// - Parameter packages: in place of the table's.
  func request(packages: [String]? = nil) -> String {
    (row.command ?? "") + "=" + (packages ?? row.packages).joined(separator: " ")
  }
}
