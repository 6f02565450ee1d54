import Cluster
import Testing

@Suite("IP addresses and prefixes")
struct IPAddressTests {
  @Test(
    "an address is read in both versions",
    arguments: [
      ("10.0.255.4", "10.0.255.4"), ("::", "::"), ("FD00:0::01", "fd00::1"),
      ("::ffff:10.0.0.4", "::ffff:a00:4"),
      ("1:2:3:4:5:6:1.2.3.4", "1:2:3:4:5:6:102:304"), ("::1.2.3.4", "::102:304"),
    ])
  func reads(text: String, expected: String) throws {
    let address = try #require(IPAddress(text))
    #expect(address.description == expected)
    #expect(IPAddress(bytes: address.bytes) == address)
    #expect(IPAddress(ipv4: text) == (address.isIPv6 ? nil : address))
  }

  @Test(
    "other text is refused",
    arguments: [
      "", "1.2.3", "1.2.3.04", "1.2.3.256", "1.2.3.4/8", "::1.2.3", ":1.2.3.4", "1.2.3.4::", "fe80::1%lo",
    ])
  func refuses(text: String) { #expect(IPAddress(text) == nil) }

  @Test("addresses sort by version, then by number")
  func order() {
    let sorted = ["9.0.0.1", "10.0.0.1", "::1", "::1:0:0", "1::"].compactMap { IPAddress($0) }
    #expect(sorted.count == 5 && sorted.reversed().sorted() == sorted)
  }

  @Test(
    "a prefix contains the addresses of its network, in its own version",
    arguments: [
      ("10.1.2.3/16", "10.1.255.0", true), ("10.1.2.3/16", "10.2.0.0", false), ("0.0.0.0/0", "9.9.9.9", true),
      ("0.0.0.0/0", "::1", false), ("::/0", "9.9.9.9", false), ("10.0.0.1", "10.0.0.1", true),
      ("10.0.0.1", "10.0.0.0", false), ("fd00::/8", "fdff::1", true), ("fd00::/72", "fd00::100:0:0:0", false),
      ("fd00::1", "fd00::", false),
    ])
  func contains(prefix: String, address: String, expected: Bool) throws {
    let prefix = try #require(IPPrefix(prefix))
    let address = try #require(IPAddress(address))
    #expect(prefix.contains(address) == expected)
  }

  @Test("an IPv4 network has a length and no host bits")
  func networks() throws {
    let network = try #require(IPPrefix(ipv4Network: "172.16.4.0/22"))
    #expect(network.count == 1_024 && network[257].description == "172.16.5.1")
    for text in ["172.16.4.1/22", "172.16.4.0", "fd00::/8", "10.0.0.0/33"] {
      #expect(IPPrefix(ipv4Network: text) == nil, "\(text)")
    }
  }

  @Test("the rules of stored stacks keep their syntax")
  func storedSyntax() {
    for text in ["010.0.0.001/008", "fd00::-0/08"] {
      #expect(isNetwork(text) && IPPrefix(text) == nil, "\(text)")
    }
    for text in ["0010.0.0.0/8", "10.0.0.0/0008", "::ffff:1.2.3.4/128"] {
      #expect(!isNetwork(text) && IPPrefix(text) == nil, "\(text)")
    }
  }
}
