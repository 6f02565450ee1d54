import Cluster
import StackFile
import Testing
import Timing

@Suite("x-ingress")
struct IngressFileTests {
  private static func file(_ value: String, ports: String = "['80:80']") -> String {
    "services:\n  web: {image: w, ports: \(ports)}\nx-ingress: \(value)\n"
  }

  @Test("it takes one address, several or none")
  func addresses() throws {
    #expect(
      try parse(Self.file("{address: 203.0.113.10/24}")).0.ingress == Ingress(addresses: ["203.0.113.10/24"]))
    let several = try parse(Self.file("{address: [203.0.113.10, '2001:DB8::0010/64'], interface: eth1}")).0
    #expect(several.ingress == Ingress(addresses: ["203.0.113.10/32", "2001:db8::10/64"], interface: "eth1"))
    #expect(try parse(Self.file("{}")).0.ingress == Ingress())
  }

  @Test("it takes a propagation delay, a rate limit and constraints")
  func moveSettings() throws {
    let value = "{propagation_delay: 0s, rate_limit: 50/1h, placement: {constraints: [node.zone != c]}}"
    let ingress = try #require(try parse(Self.file(value)).0.ingress)
    #expect(ingress.propagationDelay == .zero)
    #expect(ingress.rateLimit == RateLimit(count: 50, period: .seconds(3_600)))
    #expect(ingress.constraints == [Constraint(attribute: .zone, isEqual: false, value: "c")])
  }

  @Test("a key that holds a YAML anchor is not an ingress")
  func anchor() throws {
    let (stack, warnings) = try parse(Self.file("&common {restart: always}"))
    #expect(stack.ingress == nil && warnings.isEmpty)
  }

  @Test("a key with another meaning is ignored, with a warning", arguments: ["{class: nginx}", "true"])
  func foreign(value: String) throws {
    let (stack, warnings) = try parse(Self.file(value))
    #expect(stack.ingress == nil && warnings.count == 1)
  }

  @Test(
    "a mistake is an error at its line",
    arguments: [
      "{address: www.example.org}", "{address: 127.0.0.1}", "{address: 203.0.113.10, device: eth0}",
      "{interface: eth0}", "{propagation_delay: 2h}", "{propagation_delay: soon}", "{rate_limit: 50}",
      "{rate_limit: 1/1h}", "{rate_limit: 50/0s}", "{placement: {constraints: [zone]}}",
      "{placement: {preferences: []}}",
      "{address: [203.0.113.10, 203.0.113.10/24]}", "{address: 203.0.113.10, interface: 'eth0 up'}",
    ])
  func mistakes(value: String) {
    #expect(diagnostics(Self.file(value)).map(\.severity) == [.error])
  }

  @Test("it needs a published port")
  func ports() {
    #expect(diagnostics(Self.file("{}", ports: "[]")).map(\.message).joined().contains("publishes a port"))
  }
}
