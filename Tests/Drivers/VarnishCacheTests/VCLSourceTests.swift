import Foundation
import Repository
import Testing
import VarnishCache

@Suite("What a VCL hashes")
struct VCLSourceTests {
  @Test(
    "the address and the scheme need no ban",
    arguments: [
      "hash_data(req.url); if (req.http.host) { hash_data(req.http.Host); } else { hash_data(server.ip); }",
      "hash_data( req.http.X-Forwarded-Proto\n) ;", "# hash_data(req.http.Cookie);\n",
      "// hash_data(req.http.Cookie);", "/* one\nhash_data(req.http.Cookie); */",
      #"set req.http.a = {"hash_data(req.http.Cookie); "quoted" "};"#,
    ])
  func address(source: String) { #expect(VCLSource(source).hashesOnlyAddress) }

  @Test(
    "anything else needs one",
    arguments: [
      "hash_data(req.http.Cookie);", "hash_data (req.url + req.http.X-Device);", "hash_data(client.ip);",
      #"if (req.http.Cookie ~ "member") { hash_data("member"); }"#, #"hash_data(cookie.get("lang"));"#,
      ##"if (req.url ~ "#") { hash_data(req.http.Cookie); }"##,
      #"if (req.url ~ "^http://.*/*") { hash_data(req.http.Cookie); }"#,
      "# it's \"odd\nhash_data(req.http.Cookie);",
    ])
  func visitor(source: String) { #expect(!VCLSource(source).hashesOnlyAddress) }

  @Test("Tercet's own rules need no ban", arguments: ["tercet.vcl", "tercet-xkey.vcl"])
  func shipped(name: String) throws {
    let text = try String(contentsOf: Repository.url("deploy/varnish/\(name)"), encoding: .utf8)
    #expect(VCLSource(text).hashesOnlyAddress)
  }
}
