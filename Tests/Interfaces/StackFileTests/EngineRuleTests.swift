import StackFile
import Testing

/// Docker 20.10 refuses each of these values when the container is created or started.
@Suite("values that the engine would reject")
struct EngineRuleTests {
  @Test(
    "they are refused at their line",
    arguments: [
      ("working_dir: app", "not an absolute path"), ("stop_signal: FOO", "not a signal"),
      ("stop_signal: '0'", "not a signal"), ("hostname: \(String(repeating: "a", count: 65))", "64 bytes"),
      (#"environment: {A: "\0"}"#, "null character"), ("cap_add: [FOO]", "not a Linux capability"),
      ("deploy: {resources: {limits: {memory: 512}}}", "smallest memory limit"),
      ("deploy: {resources: {limits: {cpus: '0.005'}}}", "smallest CPU limit"),
      ("sysctls: {vm.max_map_count: 1}", "set it on the nodes"),
      ("ulimits: {nofiles: 1}", "did you mean `nofile`"),
      ("ulimits: {nofile: {soft: -1, hard: 1}}", "above the hard limit"), ("tmpfs: tmp", "not absolute"),
      ("tmpfs: '/a:foo=1'", "not an option of tmpfs"), ("tmpfs: [/a, /a/]", "the same target"),
      ("security_opt: [foo]", "not a security option"),
      ("security_opt: [seccomp=./p.json]", "profile's JSON"),
      ("logging: {options: {max_size: 1m}}", "did you mean `max-size`"),
      ("logging: {options: {max-file: 0}}", "not a valid value"),
      ("oom_score_adj: 2000", "from -1000 to 1000"),
      ("volumes: ['/a:/']", "container's root"), ("volumes: ['/a:/b', '/c:/b/']", "the same target"),
      ("volumes: [{type: volume, target: /a, read_only: true}]", "anonymous volume"),
      ("healthcheck: {interval: 5us}", "at least 1ms"), ("isolation: hyperv", "is not one of `default`"),
    ])
  func refused(_ keys: String, _ message: String) {
    let found = diagnostics(file(keys))
    #expect(found.map(\.line) == [4] && found.first?.severity == .error)
    #expect(found.first?.description.contains(message) == true, "\(found)")
  }

  @Test(
    "their valid neighbours are accepted",
    arguments: [
      "stop_signal: quit", "stop_signal: SIGRTMIN+3", "cap_add: [cap_net_admin]", "cap_drop: [all]",
      "extra_hosts: ['a:host-gateway', 'b:::ffff:10.0.0.1']", "ulimits: {memlock: {soft: 1, hard: -1}}",
      "security_opt: ['no-new-privileges:true', 'seccomp:unconfined', label=disable]",
      "tmpfs: '/a:rw,noexec,size=1g'", "logging: {driver: gelf, options: {gelf-address: x}}",
      "healthcheck: {test: [CMD-SHELL, a, b], retries: 0}", "sysctls: [net.core.somaxconn=1, kernel.sem=1]",
    ])
  func accepted(_ keys: String) {
    #expect(diagnostics(file(keys)).isEmpty)
  }

  @Test(
    "options of the local driver are checked when the volume is used",
    arguments: [
      ("{o: bind, device: /a}", "needs the option `type`"), ("{path: /a}", "`path` is not an option"),
    ])
  func localDriver(_ options: String, _ message: String) {
    let rest = "volumes: {data: {driver_opts: \(options)}}"
    #expect(diagnostics(file("volumes: ['data:/a']", rest: rest)).first?.message.contains(message) == true)
    #expect(diagnostics(file("", rest: rest)).isEmpty)
  }

  @Test(
    "image references",
    arguments: [
      ("a/b:", false), (":1", false), ("/b", false), ("a//b", false), ("Web", false), ("a b", false),
      ("a:-1", false), ("a@sha256:12", false), ("https://a/b", false), ("a_-b", false), ("a:1:2", false),
      ("a", true), ("Host.example:5000/a/b__c--d:V1.0_x", true), ("[::1]:5000/a", true), ("my_org/a", true),
      ("a:1@sha256:\(String(repeating: "0f", count: 32))", true),
    ])
  func images(_ image: String, _ isValid: Bool) {
    #expect(diagnostics("services: {web: {image: '\(image)'}}").isEmpty == isValid)
  }
}
