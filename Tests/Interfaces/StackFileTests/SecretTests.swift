import Cluster
import StackFile
import Testing

@Suite("secrets and configs")
struct SecretTests {
  @Test("each source and each form of a mount gives Docker's names, targets and modes")
  func forms() throws {
    let text = file(
      """
      secrets:
        - token
        - {source: smtp, target: mail/password, uid: "103", gid: "104", mode: 0440}
        - {source: key, target: /etc/ssl/key.pem, mode: 0o400}
      configs: [site, {source: motd, target: etc/motd, mode: 292}]
      """,
      rest: """
        secrets:
          token: {file: token.txt}
          smtp: {environment: SMTP}
          key: {external: true, name: tls-2026}
        configs:
          site: {file: site.conf, name: shared-site}
          motd: {content: "hello ${WHO}"}
        x-databases:
          db: {zones: [a], password_secret: token}
        """)
    let (stack, warnings) = try parse(
      text, variables: ["SMTP": "s3", "WHO": "you"], files: ["token.txt": "t1\n", "site.conf": "a=${b}"])
    #expect(warnings == [])
    #expect(
      stack.secrets?.map { "\($0.id): \(String(decoding: $0.content?.bytes ?? [], as: UTF8.self))" } == [
        "config shared-site: a=${b}", "config shop_motd: hello you", "secret shop_smtp: s3",
        "secret shop_token: t1\n",
      ])
    #expect(
      stack.services[0].template.secrets == [
        SecretMount(SecretID(.config, "shop_motd"), target: "/etc/motd"),
        SecretMount(SecretID(.secret, "tls-2026"), target: "/etc/ssl/key.pem", mode: 0o400),
        SecretMount(
          SecretID(.secret, "shop_smtp"), target: "/run/secrets/mail/password", user: 103, group: 104,
          mode: 0o440),
        SecretMount(SecretID(.secret, "shop_token"), target: "/run/secrets/token"),
        SecretMount(SecretID(.config, "shared-site"), target: "/site"),
      ])
    #expect(stack.databases[0].passwordSecret == "shop_token")
    #expect(stack.externalSecrets == [SecretID(.secret, "tls-2026")])
  }

  @Test(
    "a mistake is reported at its line, without the content",
    arguments: [
      ("[s]", "{file: missing}", 6, "cannot be read"), ("[s]", "{file: large}", 6, "limit of 1 MiB"),
      ("[s]", "{file: empty}", 6, "empty"), ("[s]", "{environment: \"${S}\"}", 6, "not set"),
      ("[s]", "{file: small, environment: S}", 6, "exactly one source"),
      ("[s]", "{content: x$hunter2}", 6, "not set"),
      ("[other]", "{file: small}", 4, "not defined"),
      ("[{source: s, mode: rw}]", "{file: small}", 4, "not a file mode"),
      ("[{source: s, uid: www}]", "{file: small}", 4, "whole number"),
      ("[s, {source: s, mode: 0400}]", "{file: small}", 4, "target of another mount"),
    ])
  func mistakes(mounts: String, definition: String, line: Int, message: String) {
    let found = diagnostics(
      file("secrets: \(mounts)", rest: "secrets:\n  s: \(definition)"), variables: ["S": "hunter2"],
      files: ["small": "hunter2", "empty": "", "large": String(repeating: "x", count: 1 << 20 + 1)])
    #expect(found.count == 1 && found[0].severity == .error && found[0].line == line, "\(found)")
    #expect("\(found)".contains(message) && !"\(found)".contains("hunter2"))
  }
}

@Suite("Templates among secrets and configs")
struct TemplateDriverTests {
  private func configs(_ definition: String) throws -> [SecretDefinition] {
    let file = "services: {web: {image: web, configs: [page]}}\nconfigs: {page: \(definition)}"
    return try StackFile.parse(text: file, fileName: "stack.yml", stackName: "shop").0.secrets ?? []
  }

  @Test("`template_driver: golang` gives the content another version")
  func version() throws {
    let plain = try configs(#"{content: '{{ env "A" }}'}"#)[0]
    let template = try configs(#"{content: '{{ env "A" }}', template_driver: golang}"#)[0]
    #expect(template.isTemplate && !plain.isTemplate && template.content == plain.content)
  }

  @Test(
    "another driver, and syntax that is not supported, are errors",
    arguments: [
      ("{content: a, template_driver: jinja}", "`jinja` is not one of `golang`"),
      ("{content: '{{ range .A }}', template_driver: golang}", "line 1 of the template"),
    ])
  func errors(definition: String, words: String) {
    let error = #expect(throws: StackFileError.self) { try configs(definition) }
    #expect(error?.description.contains(words) == true)
  }
}
