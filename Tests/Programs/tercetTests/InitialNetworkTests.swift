import Cluster
import Testing

@testable import tercet

@Test("a new cluster network avoids a provider's route beside a /32 address")
func rangeBesideRoutes() {
  let routes = """
    Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU
    eth0\t00000000\t010200C0\t0003\t0\t0\t0\t00000000\t0
    eth1\t000010AC\t010014AC\t0003\t0\t0\t0\t0000F0FF\t0
    """
  let networks = NetworkSettings.networks(inRoutes: routes)
  #expect(networks == ["172.16.0.0/12"])
  #expect(NetworkSettings(besides: networks, node: "192.0.2.11", linkMTU: nil).range == "10.200.0.0/16")
}
