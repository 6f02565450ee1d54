import Cluster
import StackFile
import Testing

@Suite("The labels that change a route's answers")
struct RouteOptionTests {
  private func labels(_ more: String) -> String {
    "deploy: {labels: {tercet.route: 'a.org:80, b.org:80, b.org/x:80', \(more)}}"
  }

  private func messages(_ keys: String, _ severity: Diagnostic.Severity) -> [String] {
    diagnostics(file(keys)).filter { $0.severity == severity }.map { "\($0.message); \($0.remedy ?? "")" }
  }

  @Test("values get one spelling, so that another order of the networks is no change")
  func spelling() throws {
    let list =
      "tercet.route.canonical=B.org., tercet.route.compress=True, 'tercet.route.allow=FD00::/8 10.0.0.1,'"
    let options = try service("deploy: {labels: ['tercet.route=a.org:80 b.org:80', \(list)]}").routeOptions
    #expect(options?.canonicalHost == "b.org" && options?.compresses == true)
    #expect(options?.allowedNetworks == ["10.0.0.1/32", "fd00::/8"])
    #expect(try service(labels("tercet.route.compress: 'false'")).routeOptions == nil)
  }

  @Test(
    "a bad value is one error, which quotes no password",
    arguments: [
      ("password: ''", "name a secret"), ("password: 'user:xyz'", "name a secret"),
      ("pasword: a", "did you mean"),
      ("allow: ''", "1 to 1000"), ("allow: office.org", "not an address"),
      ("allow: 10.0.0.1/8", "10.0.0.0/8"),
      ("canonical: 'https://b.org'", "without a scheme"), ("canonical: a.org", "a.org/x"),
      ("compress: brotli", "neither true"), ("unavailable-page: 503.html", "`configs`"),
    ])
  func invalid(label: String, text: String) {
    let found = messages(labels("tercet.route." + label), .error)
    #expect(found.count == 1 && found.allSatisfy { $0.contains(text) && !$0.contains("xyz") })
  }

  @Test("a protection among the container's labels is an error")
  func misplaced() {
    #expect(
      messages("labels: {tercet.route.allow: 10.0.0.1}", .error).contains { $0.contains("`deploy.labels`") })
  }

  @Test(
    "a Traefik label is refused if it keeps visitors out, and named unless the route does its work",
    arguments: [
      ("http.middlewares.m.basicAuth.users", "a:xyz", Diagnostic.Severity?.some(.error)),
      ("http.routers.r.middlewares", "m@file", .error),
      ("http.routers.r.rule", "Host(`a.org`) && ClientIP(`::1`)", .error),
      ("http.routers.r.tls.options", "mtls", .error),
      ("http.routers.r.rule", "Host(`a.org`) && !PathPrefix(`/a`)", .error),
      ("frontend.auth.basic", "a:xyz", .error),
      ("http.services.s.loadbalancer.sticky.cookie", "true", .warning),
      ("tcp.routers.r.rule", "HostSNI(`*`)", .warning),
      ("http.routers.r.rule", "Host(`a.org`) && PathPrefix(`/x`)", nil),
      ("http.routers.r.rule", "Host(`a.org`) && PathPrefix(`/a`)", .warning),
      ("http.routers.r.tls", "true", nil),
      ("http.services.s.loadbalancer.server.port", "80", nil), ("enable", "true", nil),
    ])
  func traefik(name: String, value: String, severity: Diagnostic.Severity?) {
    let label = "traefik.\(name): '\(value)'"
    let found = diagnostics(file(labels(label)))
    #expect(found.first { $0.message.contains("ignores `traefik.\(name)`") }?.severity == severity)
    #expect(!"\(found)".contains("xyz"))
    #expect(diagnostics(file("deploy: {labels: {\(label)}}")).isEmpty)
  }
}
