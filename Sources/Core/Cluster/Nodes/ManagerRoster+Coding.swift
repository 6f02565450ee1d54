import Timing
public import WireFormat

extension ManagerMember: WireRecord {
  public static let blank = Self(id: 0, name: "", zone: "", address: "", peersPort: 0, operatorsPort: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &id)
    coder.field(2, &name)
    coder.field(3, &zone)
    coder.field(4, &address)
    coder.field(5, &peersPort)
    coder.field(6, &operatorsPort)
  }
}

extension ManagerChange: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &adding)
    coder.field(2, &removing)
  }
}

extension ManagerStep: WireRecord {
  public static let blank = completed(0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a step of a change of managers") {
      $0.add(1, at: 1, 2, Self.disk) { if case .disk(let id, let disk) = $0 { (id, disk) } else { nil } }
      $0.add(2, Self.completed) { if case .completed(let index) = $0 { index } else { nil } }
      $0.add(3, Self.abandoned) { if case .abandoned(let index) = $0 { index } else { nil } }
      $0.add(4, Self.release) { if case .release(let node) = $0 { node } else { nil } }
    }
  }
}

extension ManagerRoster: WireRecord {
  public static let blank = Self()

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &joined, by: \.member.node)
    coder.field(2, &removed)
    coder.field(3, &change)
    coder.field(4, &excluded)
  }
}

extension ManagerRoster.Joined: WireRecord {
  public static let blank = Self(member: .blank, disk: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &member, required: "a manager that joined")
    coder.field(2, &disk)
  }
}

extension ManagerRoster.Begun: WireRecord {
  public static let blank = Self(index: 0, change: .blank)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &index)
    coder.field(2, &change, required: "a change of managers")
    coder.field(3, &isTakenBack)
  }
}
