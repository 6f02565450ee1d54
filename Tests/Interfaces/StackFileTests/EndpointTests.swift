import Cluster
import StackFile
import Testing

@Suite("Service names and protocols")
struct EndpointTests {
  @Test("aliases, endpoint_mode and declared protocols are read")
  func endpoint() throws {
    let web = try service(
      """
      networks: {default: {aliases: [www, web]}}
      ports: [{target: 81, published: 80, app_protocol: HTTP}, {target: 82, published: 443, app_protocol: https}]
      deploy:
        endpoint_mode: dnsrr
        labels:
          tercet.tcp-ports: 25, 26
          traefik.http.services.a.loadBalancer.server.port: 8080
          traefik.http.services.b.loadbalancer.server.port: 8443
          traefik.http.services.b.loadbalancer.server.scheme: https
      """)
    #expect(web.endpoint?.aliases == [NetworkAlias(name: "www", network: "shop_default")])
    #expect(web.endpoint?.resolvesToTasks == true)
    #expect(
      web.declaredProtocols.map { "\($0) \($1)" } == [
        "25 tcp", "26 tcp", "81 http", "82 tcp", "8080 http", "8443 tcp",
      ])
    #expect(try service("deploy: {endpoint_mode: vip}").endpoint == nil)
  }

  @Test("a database takes the place, networks and aliases of the service that it names")
  func database() throws {
    let rest = "x-databases: {plone: {zones: [a, b], service: web, password: p}}\nnetworks: {back: }"
    let (stack, warnings) = try parse(file("networks: {back: {aliases: [postgres]}}", rest: rest))
    #expect(stack.services.isEmpty && warnings.isEmpty)
    let alias = NetworkAlias(name: "postgres", network: "shop_back")
    #expect(
      stack.databases[0].service == ProvidedService(name: "web", networks: ["shop_back"], aliases: [alias]))
  }

  @Test(
    "a bad value is an error on its line",
    arguments: [
      "networks: {default: {aliases: ['a\" b']}}", "networks: {default: {aliases: [a..b]}}",
      "deploy: {endpoint_mode: rr}",
      "deploy: {labels: [tercet.http-ports=http]}", "deploy: {labels: [tercet.movable=yes]}",
      "deploy: {labels: [tercet.allow-purge=yes]}",
    ])
  func errors(keys: String) {
    #expect(diagnostics(file(keys)).filter { $0.severity == .error }.map(\.line) == [4])
  }
}
