import APIDocuments
import Cluster
import Testing

@Suite("Addresses to purge")
struct PurgeAddressTests {
  @Test(
    "an address is purged as browsers ask for it, and as it is written",
    arguments: [
      ("https://www.example.org/über-uns?a=1#team", "www.example.org", ["/%C3%BCber-uns?a=1"]),
      ("/news#comments", nil, ["/news"]), ("/%C3%BC", nil, ["/%C3%BC"]), ("/my page", nil, ["/my%20page"]),
      ("http://one?x", "one", ["/?x"]), ("https://one:443/x", "one", ["/x"]),
      ("http://one:80/x", "one", ["/x"]),
      ("http://one:443/x", "one:443", ["/x"]), ("HTTPS://ana:secret@One.Example/X", "one.example", ["/X"]),
      ("www.example.org", "www.example.org", ["/"]), ("example.org:8443/a", "example.org:8443", ["/a"]),
      ("http://[::1]/", "[::1]", ["/"]), ("/a/../b/./c/..", nil, ["/b/", "/a/../b/./c/.."]),
      ("/it's?q=it's{}", nil, ["/it's?q=it%27s{}", "/it's?q=it's{}"]),
      ("/{a}|", nil, ["/%7Ba%7D%7C", "/%7Ba%7D|", "/{a}|"]),
    ] as [(String, String?, [String])])
  func requested(address: String, host: String?, paths: [String]) throws {
    #expect(try BrowserAddress(address).purges == paths.map { Purge.address(host: host, path: $0) })
  }

  @Test("an international host is purged in Punycode")
  func international() throws {
    let purge = try BrowserAddress("Bücher.example:8443/a").purges.first
    #expect(purge == .address(host: "xn--bcher-kva.example:8443", path: "/a"))
  }

  @Test(
    "a word, a file's name or another scheme is not an address",
    arguments: [
      "news", "news/today", "ftp://a.org/", "http:///a", "logo.png", "app.min.JS?v=2", "index.php/news",
      "", " ", "404", "https://", "https://a b.example/", "https://a.example:99999/", "https://a.example:x/",
      "mailto:", "urls.list", "http://127.1/",
    ])
  func refused(text: String) { #expect(Self.refusal(of: text)?.reason == .notAnAddress) }

  private static func refusal(of text: String) -> BrowserAddress.Refusal? {
    do throws(BrowserAddress.Refusal) {
      _ = try BrowserAddress(text)
      return nil
    } catch {
      return error
    }
  }

  @Test(
    "an address is cleaned up as a browser cleans it up",
    arguments: [
      " https://www.example.org/news/a ", "https://www.example.org/news/a\r",
      "\thttps://www.example.org/news/a\r\n",
      "\u{feff}https://www.example.org/news/a", "https://www.example.org/news/a\u{a0}\u{200b}",
      "https://www.exam\nple.org/ne\tws\n/a", "<https://www.example.org/news/a>",
      "\"www.example.org/news/a\"",
      "“https://www.example.org/news/a”", #"https:\\www.example.org\news\a"#, "https:/www.example.org/news/a",
      "https:www.example.org/news/a", "http:///www.example.org/news/a", "//www.example.org/news/a",
      "https://www.example.org:/news/a", "https://www.example.org:0443/news/a", "www.example.org:80/news/a",
      "https://www.example.org./news/a", "https://www.%65xample.org/news/a",
      "https://ｗｗｗ。exam\u{ad}ple.org/news/a",
      "https://www.example.org/x/%2E%2e/news/./a", "https://a@b:c@www.example.org/news/a#x*",
    ])
  func cleaned(text: String) throws {
    #expect(try BrowserAddress(text).purges.first == .address(host: "www.example.org", path: "/news/a"))
  }

  @Test(
    "an address with two readings is purged in both",
    arguments: [
      ("/a?b=1&amp;c=2", nil, "/a?b=1&c=2"), ("/a?b=1&amp;c=2", nil, "/a?b=1&amp;c=2"),
      ("/u\u{308}", nil, "/%C3%BC"), ("/u\u{308}", nil, "/u%CC%88"), ("//a.example/b", nil, "//a.example/b"),
      ("http://a.example./b", "a.example.", "/b"), ("10.0.0.1:81", "10.0.0.1:81", "/"),
      ("http://[0:0::1]:81/", "[::1]:81", "/"), ("http://☃.example/", "xn--n3h.example", "/"),
    ] as [(String, String?, String)])
  func readings(text: String, host: String?, path: String) throws {
    #expect(try BrowserAddress(text).purges.contains(.address(host: host, path: path)))
  }

  @Test(
    "a pattern is refused with the ban that does it, unless it is called literal",
    arguments: [
      ("/news/*", "URL ~ ^/news/"), ("/.*", "URL ~ ^/"), ("*", "URL ~ ^/"),
      (#".*\.zip$"#, #"URL ~ .*\.zip$"#), ("/*", "URL ~ ^/"), ("^/news/.*", "URL ~ ^/news/"),
      ("https://www.example.org/news*", "HOST == www.example.org && URL ~ ^/news"),
      ("/img/*.png", #"URL ~ ^/img/.*\.png($|\?)"#), ("*.css", #"URL ~ \.css($|\?)"#),
      ("/news?*", #"URL ~ ^/news\?"#), ("/news/[0-9]+$", "URL ~ ^/news/[0-9]+$"),
      ("/{de,en}/news", #"URL ~ ^/(de|en)/news($|\?)"#), ("/(de|en)/news", "URL ~ ^/(de|en)/news"),
      ("*.example.org", #"HOST ~ \.example\.org && URL ~ ^/"#), (#"/logo\.png"#, #"URL ~ ^/logo\.png"#),
      (#"^https?://a\.example/b/.+"#, "HOST == a.example && URL ~ ^/b/.+"),
      ("/a/*/b/*.png", #"URL ~ ^/a/ && URL ~ /b/ && URL ~ \.png"#), ("/it's ü/*", "URL ~ ^/it.s%20%C3%BC/"),
    ])
  func pattern(text: String, ban: String) throws {
    let expression = ban.replacing("URL", with: "obj.http.x-url").replacing("HOST", with: "obj.http.x-host")
    #expect(Self.refusal(of: text)?.reason == .pattern(ban: expression))
    #expect(Purge.ban(expression: expression).diagnostic == nil)
    if text.hasPrefix("/") { #expect(try !BrowserAddress(text, isLiteral: true).purges.isEmpty) }
  }

  @Test(
    "brackets, parentheses and plus signs in ordinary URLs are no pattern",
    arguments: [
      "/wiki/C++", "/wiki/Mercury_(planet)", "/s?q=Mr.+Smith&f[0]=a|b&tags[]=x", "/++api++/@search",
      "/wiki/Ke$ha",
      "/a%2A", "/fetch/w_1,h_2/https://a.example/b.png", "/login?next=https://a.example/", "/files/a / b.pdf",
    ])
  func noPattern(text: String) { #expect(Self.refusal(of: text) == nil) }

  @Test(
    "several addresses in one text are not joined",
    arguments: [
      "https://a.example/1\nhttps://a.example/2", "https://a.example/1 https://b.example/2", "/a\n/b",
      "/a /b",
      "https://a.example/1,https://a.example/2", "a.example/1\r\nb.example/2",
    ])
  func several(text: String) { #expect(Self.refusal(of: text)?.reason == .severalAddresses) }

  @Test("a refusal shows neither a login nor a control character")
  func refusalText() {
    #expect(Self.refusal(of: "ftp://ana:hunter2@a.example/\u{1b}[2J")?.text == #"ftp://…@a.example/\x1b[2J"#)
    #expect(Self.refusal(of: "/caf\u{fffd}")?.reason == .notUnicode)
  }
}
