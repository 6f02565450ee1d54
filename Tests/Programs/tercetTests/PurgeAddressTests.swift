import Cluster
import Testing

@testable import tercet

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
  func requested(address: String, host: String?, paths: [String]) {
    #expect(BrowserAddress(address)?.purges == paths.map { Purge.address(host: host, path: $0) })
  }

  @Test("an international host is purged in Punycode")
  func international() {
    let purge = BrowserAddress("Bücher.example:8443/a")?.purges.first
    #expect(purge == .address(host: "xn--bcher-kva.example:8443", path: "/a"))
  }

  @Test(
    "a word, a file's name or another scheme is not an address",
    arguments: [
      "news", "news/today", "ftp://a.org/", "http:///a", "logo.png", "app.min.JS?v=2", "index.php/news",
    ])
  func refused(text: String) { #expect(BrowserAddress(text) == nil) }
}
