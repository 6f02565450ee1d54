import ArgumentParser
import Cluster

/// `--manager NAME@ZONE=ADDRESS`.
struct ManagerArgument: ExpressibleByArgument, Equatable {
  let name: String
  let zone: String
  let address: String

  init(name: String, zone: String, address: String) {
    self.name = name
    self.zone = zone
    self.address = address
  }

  init?(argument: String) {
    guard let equals = argument.firstIndex(of: "="),
      let at = argument[..<equals].firstIndex(of: "@")
    else { return nil }
    let name = String(argument[..<at])
    let zone = String(argument[argument.index(after: at)..<equals])
    let address = String(argument[argument.index(after: equals)...])
    guard isValidName(name), isValidName(zone), Self.isAddress(address) else { return nil }
    self.init(name: name, zone: zone, address: address)
  }

  static var allValueStrings: [String] { [] }

  /// With the usual ports.
  func member(id: UInt64) -> ManagerMember { ManagerMember(id: id, name: name, zone: zone, address: address) }

  /// Host names are not accepted: DNS may fail with a zone, and the managers could then not reach each other.
  private static func isAddress(_ text: String) -> Bool {
    IPAddress(text) != nil
  }
}
