import Cluster
import StackFile
import Testing

@Suite("x-purger")
struct PurgerTests {
  private static func file(_ key: String, _ variables: String) -> String {
    """
    services:
      varnish: {image: v}
      purger: {image: p, environment: {\(variables)}}
    x-purger: \(key)
    """
  }

  @Test(
    "the replaced service's variables are the settings",
    arguments: ["varnish", "shop_varnish"],
    [#""['a.org', '${B:-b.org:8443}']""#, #"'["A.org","b.org:8443","a.org"]'"#, "'a.org, b.org:8443'"])
  func variables(cache: String, sites: String) throws {
    let (stack, warnings) = try parse(
      Self.file(
        "purger", "PURGER_SERVICE_NAME: \(cache), PURGER_SERVICE_PORT: 81, PURGER_PUBLIC_SITES: \(sites)"))
    let purger = try #require(stack.purger)
    #expect(purger.cache == "varnish" && purger.port == 81 && purger.sites == ["a.org", "b.org:8443"])
    #expect(stack.services.map(\.name) == ["varnish"])
    #expect(warnings.isEmpty)
  }

  @Test("headers are listed in any case; framing headers and Tercet's own are refused")
  func headers() throws {
    func headers(_ list: String) throws -> [String]? {
      try parse(Self.file("{cache: varnish, sites: a.org, headers: \(list)}", "")).0.purger?.headers
    }
    #expect(try headers("[X-Purge-Method, x-purge-method, X-A]") == ["x-a", "x-purge-method"])
    #expect(try headers("[]") == nil)
    for name in ["Content-Length", "Host", "X-Tercet-More", "xkey", "'a: b'"] {
      #expect(throws: (any Error).self, "\(name)") { try headers(name) }
    }
  }

  @Test("keys override variables, and need no service to replace")
  func longForm() throws {
    let mixed = try parse(
      Self.file("{port: 82, sites: a.org}", "PURGER_SERVICE_NAME: varnish, PURGER_SERVICE_PORT: 81"))
    #expect(mixed.0.purger?.port == 82)
    let alone = try parse(Self.file("{service: other, cache: varnish, sites: a.org}", "")).0
    #expect(
      alone.purger
        == Purger(service: ProvidedService(name: "other"), cache: "varnish", port: 80, sites: ["a.org"]))
  }

  @Test(
    "a mapping that only holds an anchor is ignored, with a warning if it could be meant as settings",
    arguments: [
      ("&p {image: p, ports: ['80:80']}", 0), ("&p\n  PURGER_SERVICE_NAME: varnish", 0),
      ("{service: &p {image: p}}", 1),
    ])
  func anchor(value: String, warningCount: Int) throws {
    let (stack, warnings) = try parse(Self.file(value, "PURGER_SERVICE_NAME: varnish") + "\nx-copy: *p")
    #expect(stack.purger == nil && stack.services.count == 2)
    #expect(warnings.count == warningCount && warnings.allSatisfy { $0.line == 4 && $0.remedy != nil })
  }

  @Test("settings may come from another key's anchor", arguments: ["*p", "{<<: *p}"])
  func alias(value: String) throws {
    let stack = try parse("x-base: &p {cache: varnish, sites: a.org}\n" + Self.file(value, "")).0
    #expect(stack.purger?.cache == "varnish")
  }

  @Test(
    "a bad setting is an error with line and remedy",
    arguments: [
      ("purgr", "", "no service `purgr`"), ("purger", "", "has no cache"),
      ("purger", "PURGER_SERVICE_NAME: other_varnish", "did you mean `varnish`"),
      ("{cache: purger}", "", "not another service"),
      ("{cache: varnish}", "PURGER_SERVICE_PORT: http", "PURGER_SERVICE_PORT"),
      ("{cache: varnish}", #"PURGER_PUBLIC_SITES: "['a.org'""#, "PURGER_PUBLIC_SITES"),
      ("{cache: varnish}", #"PURGER_PUBLIC_SITES: "['']""#, "not a host"),
      ("{cache: varnish, sites: ['https://a.org']}", "", "not a host"),
      ("{cache: varnish}", "", "no sites"), ("&p {cache: varnish}", "", "YAML anchor"),
      ("&p {image: p, port: 80}", "", "YAML anchor"),
      ("{cache: varnish, site: a.org}", "", "did you mean `sites`"),
    ])
  func errors(key: String, variables: String, words: String) throws {
    let error = try #require(diagnostics(Self.file(key, variables)).first { $0.severity == .error })
    #expect(error.line == 4 && error.remedy != nil && error.description.contains(words), "\(error)")
  }
}
