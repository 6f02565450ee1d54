import Cluster
import StackFile
import Testing

@Suite("The label tercet.route")
struct RouteTests {
  private func labels(_ route: String, _ more: String = "") -> String {
    "deploy: {labels: {tercet.route: \"\(route)\", \(more)}}"
  }

  private func errors(_ text: String) -> [String] {
    diagnostics(text).filter { $0.severity == .error }.map { "\($0.path): \($0.message); \($0.remedy ?? "")" }
  }

  @Test(
    "hosts and paths get the spelling that browsers send",
    arguments: [
      ("WWW.A.org.:80", "www.a.org:80"), ("a.org/:80", "a.org:80"),
      (" a.org:80 ,a.org/API/v1/:90,\\n a.org:80,", "a.org:80 a.org/API/v1:90"),
      ("BÜCHER.org:80", "xn--bcher-kva.org:80"), ("bu\u{308}cher.org:80", "xn--bcher-kva.org:80"),
      ("a.org/u\u{308}ber:80", "a.org/%C3%BCber:80"),
      ("straße.de:80", "xn--strae-oqa.de:80"), ("пример.рф:80", "xn--e1afmkfd.xn--p1ai:80"),
      ("例え.テスト:80", "xn--r8jz45g.xn--zckzah:80"), ("a.org/++api++:80", "a.org/++api++:80"),
      ("a.org/über:80, a.org/%c3%bc%62er:80", "a.org/%C3%BCber:80"), ("a.org/it's:80", "a.org/it%27s:80"),
    ])
  func spelling(text: String, routes: String) throws {
    #expect(try service(labels(text)).routes.map(\.description).joined(separator: " ") == routes)
  }

  @Test(
    "a bad route is one error at its label, with a remedy",
    arguments: [
      ("a.org", "port last"), ("a.org:80/api", "port last"), ("https://a.org:80", "scheme"),
      ("a.org:443:80", "only the container's port"), ("a.org:80;b.org:80", "commas"),
      ("a.org:0", "1 to 65535"),
      ("*.a.org:80", "wildcard"), ("10.0.0.1:80", "not an address"), ("[::1]:80", "not an address"),
      (":80", "full host"), ("localhost:80", "full host"), ("a_b.org:80", "full host"),
      ("a\u{200b}.org:80", "full host"), (String(repeating: "ü", count: 70) + ".org:80", "full host"),
      ("a.org/a/*:80", "plain prefix"), ("a.org/%2e%2E:80", "plain prefix"), ("a.org//:80", "plain prefix"),
      ("a.org/%0a:80", "plain prefix"), ("a.org/5%:80", "plain prefix"),
      ("a.org/" + String(repeating: "a", count: 255) + ":80", "255 bytes"), ("a.org:80,A.org/:90", "already"),
    ])
  func invalid(text: String, remedy: String) {
    let found = errors(file(labels(text)))
    #expect(found.count == 1 && found.allSatisfy { $0.contains("tercet.route") && $0.contains(remedy) })
  }

  @Test("a route must fit the rest of its file")
  func surroundings() {
    let other = "  api: {image: i, \(labels("a.org/api:80", "tercet.route.email: b@a.org"))}"
    let cases = [
      (file("labels: {tercet.route: 'a.org:80'}"), "put it in `deploy.labels`"),
      (file("deploy: {labels: [tercet.routes=a.org:80]}"), "did you mean `tercet.route`"),
      (file("deploy: {mode: replicated-job, labels: [tercet.route=a.org:80]}"), "a job"),
      (file(labels("a.org:80") + "\nports: ['80:80']"), "port 80, which `web` publishes"),
      (file(labels("a.org:80", "tercet.route.email: a@a.org"), rest: other), "another certificate"),
      (file(labels("a.org:80", "tercet.route.authority: none")), "not defined"),
      (file(labels((0...1_000).map { "h\($0).org:80" }.joined(separator: ","))), "at most 1000"),
    ]
    for (text, message) in cases {
      #expect(errors(text).contains { $0.contains(message) }, "\(errors(text))")
    }
  }

  @Test("Let's Encrypt is the issuer only where it can be meant")
  func issuer() throws {
    #expect(diagnostics(file(labels("a.org:80"))).isEmpty)
    #expect(RouteTLS().certificate(for: "a.org").directory == CertificateRules.letsEncrypt)
    for keys in [labels("a.test:80"), labels("a.org:80", "tercet.route.directory: ''")] {
      #expect(try parse(file(keys)).1.map { $0.message.contains("stays self-signed") } == [true])
    }
  }

  @Test("the user's own certificate is two secrets")
  func pair() throws {
    func text(_ keys: String) -> String {
      file(
        labels("a.test:80", "tercet.route.certificate: '\(keys)'"),
        rest: "secrets: {crt: {content: '-----BEGIN CERTIFICATE-----'}, key: {external: true}}")
    }
    let (stack, warnings) = try parse(text("crt, key"))
    #expect(stack.services[0].routeTLS?.pair == ["shop_crt", "key"] && warnings.isEmpty)
    #expect(stack.externalSecrets.map(\.name) == ["key"])
    #expect(errors(text("hush")).map { $0.contains("hush") } == [false])
  }
}
