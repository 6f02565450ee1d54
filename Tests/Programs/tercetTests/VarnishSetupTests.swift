import Testing

@testable import tercet

@Suite("Setting Varnish up")
struct VarnishSetupTests {
  private static let parameters = "-p ban_lurker_age=1 -p ban_lurker_batch=100 -p ban_cutoff=5000"

  private func setup(_ line: String, rules: String = "vcl 4.1;", hasXkey: Bool = true, more: [String] = [])
    throws -> VarnishSetup
  {
    try VarnishSetup(running: line.split(separator: " ").map(String.init) + more, hasXkey: hasXkey) {
      $0 == "/site.vcl" ? rules : nil
    }
  }

  @Test("the site's options and rules are kept, and Tercet's rules come first")
  func debian() throws {
    let found = try setup("/varnishd -F -a :6081 -T localhost:6082 -f /site.vcl -S /secret -p ban_cutoff=9")
    #expect(
      found.command.joined(separator: " ")
        == "/varnishd -F -a :6081 -T localhost:6082 -f \(VarnishSetup.mainFile) -S /secret -p ban_cutoff=9 "
        + "-a tercet=127.0.0.1:6083 -p ban_lurker_age=1 -p ban_lurker_batch=100")
    #expect(found.files.map(\.path) == [VarnishSetup.mainFile, VarnishSetup.unitFile])
    #expect(
      found.files[0].text.split(separator: "\n").dropFirst(2) == [
        #"include "/usr/share/tercet/varnish/tercet-xkey.vcl";"#,
        #"include "/usr/share/tercet/varnish/tercet.vcl";"#, #"include "/site.vcl";"#,
      ])
  }

  @Test("a bare command line keeps port 80, and gets a CLI and a secret")
  func bare() throws {
    let found = try setup("/varnishd -f /site.vcl", hasXkey: false)
    #expect(
      found.command.dropFirst(3).joined(separator: " ")
        == "-a :80 -a tercet=127.0.0.1:6083 -T 127.0.0.1:6082 -S /etc/varnish/secret \(Self.parameters)")
    #expect(found.files.first { $0.path == "/etc/varnish/secret" }?.mode == 0o600)
    #expect(!found.files[0].text.contains("xkey"))
  }

  @Test("a Varnish that is set up is left alone, and a commented include does not count")
  func repeated() throws {
    let line = "/varnishd -f /site.vcl -a :80 -a tercet=127.0.0.1:7 -T :1 -S /s \(Self.parameters)"
    #expect(try setup(line, rules: "vcl 4.1;\n include \"./tercet.vcl\";").files.isEmpty)
    #expect(try setup(line, rules: "vcl 4.1;\n# include \"./tercet.vcl\";").files.count == 2)
  }

  @Test("systemd reads each word back unchanged")
  func quoting() throws {
    let found = try setup("/varnishd -f /site.vcl -i", more: [#"a "b" 5% $c\d"#])
    #expect(found.files.last?.text.contains(#" -i "a \"b\" 5%% $$c\\d" "#) == true)
  }

  @Test(
    "a command line that cannot be extended is refused",
    arguments: [
      "-b :80", "-f site.vcl", "-f /missing.vcl", "-f /site.vcl -f /site.vcl", "-f /site.vcl -S none",
      "-f /site.vcl -T none",
    ])
  func refused(options: String) {
    #expect(throws: CommandFailure.self) { try setup("/varnishd " + options) }
  }
}
