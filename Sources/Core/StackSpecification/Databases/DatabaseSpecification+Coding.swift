import Cron
import Timing
public import WireFormat

extension DatabaseSpecification: WireRecord {
  public static let blank = Self(name: "", zones: [], port: 0, owner: "", relaxAfter: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &zones)
    coder.field(3, &port)
    coder.field(4, &owner)
    coder.field(5, &password)
    coder.field(6, sorted: &parameters)
    coder.field(7, &clientNetworks)
    coder.field(8, &relaxAfter)
    coder.field(9, &service)
    coder.field(30, &passwordSecret)
    coder.field(58, &profile)
    coder.field(59, &vacuumSchedule)
    coder.field(52, &backup)
    coder.field(60, nonEmpty: &extensions)
    coder.field(61, nonEmpty: &roles)
    coder.field(62, &locale)
    coder.field(63, nonEmpty: &fileStores)
    coder.field(64, &clientScope)
    coder.field(65, nonEmpty: &inheritedNetworks)
  }
}

extension DatabaseExtension: WireRecord {
  public static let blank = Self(name: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &schema)
  }
}

extension DatabaseRole: WireRecord {
  public static let blank = Self(name: "", access: .read)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &name)
    coder.field(2, &access)
    coder.field(3, &password)
    coder.field(4, &passwordSecret)
  }
}

extension DatabaseRole.Access: WireRepresentable {}
extension DatabaseProfile: WireRepresentable {}
extension ClientScope: WireRepresentable {}
