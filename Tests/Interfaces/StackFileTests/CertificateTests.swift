import Cluster
import Foundation
import Repository
import StackFile
import Testing

@Suite("x-certificates")
struct CertificateTests {
  private static let web = "secrets: [site.crt, site.key]\ndeploy: {update_config: {order: start-first}}"

  private func yaml(_ site: String, web: String = Self.web) -> String {
    file(web, rest: "secrets: {token: {content: t0ken}}\nx-certificates:\n  site: {\(site)}\n")
  }

  private func complete(_ more: String) -> String {
    yaml("domains: [a.test], email: a@a.test, directory: 'https://issuer.test/dir', \(more)")
  }

  @Test("a certificate gives two secrets, and its credentials come from secrets")
  func reads() throws {
    let (stack, warnings) = try parse(
      yaml(
        "domains: [WWW.a.test., '*.bücher.test', www.a.test], email: a@a.test, directory: 'https://issuer.test:14000/dir', "
          + "dns: {provider: pdns, environment: [PDNS_TTL=60], secrets: {PDNS_API_KEY: token}, resolvers: 10.0.0.1}"
      ))
    let site = try #require(stack.certificates?.first)
    #expect(warnings.isEmpty && site.domains == ["www.a.test", "*.xn--bcher-kva.test"])
    #expect(
      site.dns?.secrets == [Setting("PDNS_API_KEY", "shop_token")] && site.dns?.resolvers == ["10.0.0.1"])
    #expect(stack.services[0].template.secrets?.map(\.id.name) == ["shop_site.crt", "shop_site.key"])
    #expect(stack.externalSecrets.isEmpty)
  }

  @Test("a name that a wildcard covers is not ordered, because Let's Encrypt would refuse the order")
  func wildcardOverlap() throws {
    let (stack, warnings) = try parse(
      yaml(
        "domains: [www.a.test, '*.a.test', a.test, x.y.a.test], email: a@a.test, "
          + "directory: 'https://issuer.test/dir', dns: {provider: pdns}"))
    #expect(warnings.isEmpty && stack.certificates?.first?.domains == ["*.a.test", "a.test", "x.y.a.test"])
  }

  @Test(
    "bad values are errors with a place and a remedy",
    arguments: [
      ("email: a@a.test", "no `domains`"), ("domains: [a.test]", "no `email`"),
      ("domain: [a.test], email: a@a.test", "did you mean `domains`"),
      ("domains: ['https://a.test'], email: a@a.test", "without scheme"),
      ("domains: 'a.test, b.test', email: a@a.test", "in each item"),
      ("domains: ['*.a.test'], email: a@a.test", "needs the DNS challenge"),
      ("domains: [☃.test], email: a@a.test", "Punycode"),
      ("domains: [10.0.0.1], email: a@a.test", "address"),
      ("domains: [a.test], email: 'A <a@a.test>'", "plain address"),
      ("domains: [a.test], email: a@a.test, directory: 'http://issuer.test'", "https URL"),
      ("domains: [a.test], email: a@a.test, authority: ca.pem", "top-level `configs`"),
    ])
  func refuses(site: String, text: String) {
    let errors = diagnostics(yaml(site)).filter { $0.severity == .error }
    #expect(errors.contains { $0.description.contains(text) && $0.path.hasPrefix("x-certificates.site") })
  }

  @Test(
    "no provider runs a program or reads a manager's file",
    arguments: [
      "LD_PRELOAD", "PATH", "HOME", "GODEBUG", "PDNS_API_KEY_FILE", "EXEC_PATH", "LEGO_CA_CERTIFICATES",
      "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE", "GOOGLE_APPLICATION_CREDENTIALS", "AKAMAI_EDGERC",
      "SSL_CERT_DIR", "OS_CACERT", "pdns_api_key",
    ])
  func refusesVariable(name: String) {
    for keys in ["environment: {\(name): x}", "secrets: {\(name): token}"] {
      let found = diagnostics(complete("dns: {provider: pdns, \(keys)}"))
      #expect(found.contains { $0.severity == .error && $0.message.contains("`\(name)` is not allowed") })
    }
  }

  @Test("a credential in place of a secret's name is not repeated")
  func hidesCredential() {
    let found = diagnostics(complete("dns: {provider: pdns, secrets: {PDNS_API_KEY: hunter22}}"))
    #expect(found.count == 1 && !found[0].description.contains("hunter22"))
  }

  @Test("a missing issuer and an interrupting update are warnings")
  func warns() throws {
    let (stack, warnings) = try parse(yaml("domains: a.test, email: a@a.test", web: "secrets: [site.key]"))
    #expect(stack.certificates?.first?.directory == nil && warnings.count == 2)
    #expect(warnings.contains { $0.message.contains("stays self-signed") })
    #expect(warnings.contains { $0.message.contains("each renewal interrupts `web`") })
  }

  @Test(
    "Let's Encrypt is the default only for public names, and if `directory` is absent",
    arguments: [
      ("domains: plone.org", true), ("domains: plone.org, directory: ''", false),
      ("domains: plone.org, directory: null", false), ("domains: [plone.org, www.example.org]", false),
    ])
  func defaultIssuer(keys: String, isDefault: Bool) throws {
    let (stack, warnings) = try parse(yaml("email: a@a.test, \(keys)"))
    let expected: String? = isDefault ? "https://acme-v02.api.letsencrypt.org/directory" : nil
    #expect(stack.certificates?.first?.directory == expected && warnings.isEmpty == isDefault)
  }

  @Test("files that use the key for something else deploy as before")
  func extensionKey() throws {
    for value in ["&c {restart: always}", "[./certs:/certs]", "{volumes: [a]}"] {
      #expect(try parse(file("", rest: "x-certificates: \(value)\n")).0.certificates == nil)
    }
    let ambiguous = diagnostics(file("", rest: "x-certificates: &c {site: {domains: [a.test]}}\n"))
    #expect(ambiguous.map { $0.severity == .error && $0.message.contains("YAML anchor") } == [true])
  }

  @Test(
    "a Traefik with its own ACME is warned about, unless each replica can order by DNS",
    arguments: [
      ("tlschallenge", 1, true), ("httpChallenge", 2, true), ("dnschallenge", 1, true),
      ("dnschallenge", 2, false),
    ])
  func traefik(challenge: String, replicas: Int, warns: Bool) {
    let keys = "command: [--certificatesResolvers.le.acme.\(challenge)=true]\ndeploy: {replicas: \(replicas)}"
    #expect(diagnostics(file(keys)).contains { $0.message.contains("own ACME") } == warns)
  }

  @Test("the override for cookieplone frees Traefik from its volume and its own ACME")
  func overrideFile() throws {
    let variables = [
      "STACK_NAME": "site", "BACKEND_IMAGE": "backend", "DB_PASSWORD": "secret", "PLONE_HOST": "a.test",
      "PLONE_ADDRESS": "203.0.113.10/24", "PLONE_EMAIL": "a@a.test", "ACME_DIRECTORY": "https://ca.test/dir",
      "PLONE_BACKUP_PASSPHRASE": "a passphrase of some length",
    ]
    let surroundings = StackFile.Surroundings(
      variables: { variables[$0] }, readFile: { $0.hasSuffix(".py") ? Array("pass".utf8) : nil },
      directory: "/stacks")
    let files = ["Tests/System/site/public/generated.yml", "deploy/examples/plone/cookieplone.yml"]
    let sources = try files.map {
      StackFile.Source(
        bytes: Array(try Data(contentsOf: Repository.url($0))), fileName: $0, surroundings: surroundings)
    }
    let (stack, warnings) = try StackFile.parse(sources, stackName: "site")
    #expect(warnings.map(\.description) == [])
    let traefik = try #require(stack.services.first { $0.name == "traefik" })
    #expect(traefik.mode == .replicated(2) && !traefik.template.mounts.contains { $0.source == "site_acme" })
    #expect(
      stack.certificateFiles.allSatisfy { stack.usedSecrets.contains($0) } && stack.certificates?.count == 1)
  }
}
