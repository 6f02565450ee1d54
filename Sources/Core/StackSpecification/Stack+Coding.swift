public import WireFormat

extension Stack: WireRecord {
  public static let blank = Self(name: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &services)
    coder.field(3, &databases)
    coder.field(4, &purger)
    coder.field(105, &ingress)
    coder.field(30, nonEmpty: &secrets)
    coder.field(40, &images)
    coder.field(110, nonEmpty: &certificates)
    coder.field(115, nonEmpty: &volumes)
    coder.field(116, nonEmpty: &sharedVolumes)
    coder.field(120, &isImported)
    guard coder.isReading else { return }
    services.sort { $0.name < $1.name }
    databases.sort { $0.name < $1.name }
  }
}
