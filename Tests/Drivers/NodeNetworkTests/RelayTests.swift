import Cluster
import Testing

@testable import NodeNetwork

@Suite("The relay of a handover")
struct RelayTests {
  @Test(
    "a provider's address is relayed only to a former holder on the link",
    arguments: [
      ("203.0.113.10/24", "198.51.100.2", true), ("10.0.0.80/32", "198.51.100.2", true),
      ("203.0.113.10/32", "10.0.0.2", true), ("203.0.113.10/32", "198.51.100.2", false),
      ("2001:db8::10/64", "fe80::2", true), ("2001:db8::10/128", "fe80::2", false),
    ])
  func relays(address: String, nextHop: String, expected: Bool) throws {
    var link = HostInterfaces.Interface(name: "eth0")
    link.addresses = ["10.0.0.1/24", "fe80::1/64"].compactMap { IPPrefix($0) }
    let address = try #require(IPPrefix(address))
    let nextHop = try #require(IPPrefix(nextHop))
    #expect(link.canRelay(address, to: nextHop) == expected)
  }
}
