import Foundation
import Testing

@testable import NodeNetwork

@Suite("The output of iproute2")
struct HostNetworkTests {
  /// It prints `{}` for an entry that a filter leaves out.
  @Test("entries with null, missing or unknown fields are read")
  func sparse() throws {
    let data = Data(#"[{}, {"ifname": "a", "dst": "10.0.0.0/8", "addr_info": null, "new": 1}]"#.utf8)
    #expect(try JSONDecoder().decode([HostNetwork.Interface].self, from: data).map(\.ifname) == ["", "a"])
    #expect(try JSONDecoder().decode([HostNetwork.Link].self, from: data).map(\.ifname) == ["", "a"])
    #expect(
      try JSONDecoder().decode([HostNetwork.Route].self, from: data).map { $0.subnet != nil } == [
        false, true,
      ])
  }
}
