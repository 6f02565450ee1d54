import Cluster
import StackFile
import Testing

@Suite("A setting that would do harm is refused with its edit")
struct RefusalTests {
  private static let definitions = "secrets: {staff: {content: 'a:b'}}\nnetworks: {own: {internal: true}}"
  private static let password = "tercet.route.password: staff"

  private static func routed(_ labels: String, deploy: String = "") -> String {
    "deploy: {\(deploy)labels: {tercet.route: 'a.org:80', \(labels)}}"
  }

  private func errors(_ text: String) -> [String] {
    diagnostics(text).filter { $0.severity == .error }.map(\.description)
  }

  /// The keys, a word of the error, and the keys after the edit that the error names.
  private static let containerCases: [(String, String, String)] = [
    ("network_mode: none", "`internal: true`", "networks: [own]"),
    ("network_mode: 'service:vpn'", "`networks`", "network_mode: bridge"),
    ("network_mode: host", "`mode: host`", "ports: [{target: 53, published: 53, mode: host}]"),
    ("privileged: true", "`cap_add`", "privileged: false"), ("devices: [/dev/dri]", "remove", "devices: []"),
    ("pid: host", "remove", "pid: '${PID:-}'"), ("ipc: host", "`shm_size`", "ipc: private"),
    ("storage_opt: {size: 1G}", "remove", "read_only: true"),
    ("volumes: ['/a:/b:readonly']", "`ro`", "volumes: ['/a:/b:ro']"),
    ("extra_hosts: [api.example.org]", "name:address", "extra_hosts: ['api.example.org:192.0.2.1']"),
    ("entrypoint: []", #"[""]"#, "entrypoint: ['']"), ("entrypoint: ''", #"[""]"#, "entrypoint: '${E:-}'"),
    ("secrets: [{source: staff, mode: 660}]", "0660", "secrets: [{source: staff, mode: 0660}]"),
    ("secrets: [{source: staff, mode: 440}]", "0440", "secrets: [{source: staff, mode: 420}]"),
    (
      "deploy: {placement: {constraints: [engine.labels.a != b]}}", "node.labels.a",
      "deploy: {placement: {constraints: [node.labels.a != b]}}"
    ),
    ("deploy: {restart_policy: {delay: 24h}}", "60s", "deploy: {restart_policy: {delay: 60s}}"),
    (
      "deploy: {labels: [tercet.before-update=a && b]}", "sh -c",
      "deploy: {labels: [tercet.before-update=sh -c 'a && b']}"
    ),
    (
      "deploy: {labels: [swarm.cronjob.schedule=@daily]}", "=false",
      "deploy: {labels: [swarm.cronjob.schedule=@daily, swarm.cronjob.enable=false]}"
    ),
  ]

  private static let routeCases: [(String, String, String)] = [
    ("ports: ['81:80']\n" + routed(password), "127.0.0.1", "ports: ['127.0.0.1:81:80']\n" + routed(password)),
    (
      "ports: [80]\n" + routed("tercet.route.allow: 10.0.0.1, tercet.tcp-ports: 80"), "`ports`",
      routed(password)
    ),
    (
      "ports: ['22:22']\n" + routed(password), "tercet.tcp-ports",
      "ports: ['22:22']\n" + routed(password + ", tercet.tcp-ports: 22")
    ),
    ("deploy: {labels: {\(password)}}", "`tercet.route`", routed(password)),
    (
      "ports: [80]\ndeploy: {labels: {tercet.route: '', \(password)}}", "`tercet.route`",
      "deploy: {labels: {tercet.route: '', \(password)}}"
    ),
    (
      routed("traefik.http.middlewares.m.basicauth.users: 'a:b', tercet.route.allow: 10.0.0.1"),
      "tercet.route.password", routed("traefik.http.middlewares.m.basicauth.users: 'a:b', " + password)
    ),
    (
      "labels: [traefik.http.middlewares.m.ipallowlist.sourcerange=10.0.0.1]\n" + routed(password),
      "tercet.route.allow",
      "labels: [traefik.http.middlewares.m.ipallowlist.sourcerange=10.0.0.1]\n"
        + routed("tercet.route.allow: 10.0.0.1")
    ),
    (
      routed("traefik.http.middlewares.m.forwardauth.address: 'http://sso', " + password),
      "route to a Traefik",
      "command: [--providers.swarm]\n"
        + routed("traefik.http.middlewares.m.forwardauth.address: 'http://sso'")
    ),
    (
      routed("traefik.http.routers.r.middlewares: 'auth@file'"), "tercet.route.password",
      routed("traefik.http.routers.r.middlewares: 'auth@file', " + password)
    ),
    (
      routed("traefik.http.services.s.loadbalancer.sticky.cookie: true", deploy: "replicas: 2, "), "remove",
      routed("traefik.http.services.s.loadbalancer.sticky.cookie: true")
    ),
  ]

  @Test("the error names an edit, after which the file is accepted", arguments: containerCases + routeCases)
  func edit(keys: String, word: String, edited: String) {
    let found = errors(file(keys, rest: Self.definitions))
    #expect(found.map { $0.contains(word) } == [true], "\(found)")
    #expect(errors(file(edited, rest: Self.definitions)) == [])
  }

  @Test(
    "a middleware is refused unless it is known to be harmless, also if another service defines it",
    arguments: [
      ("digestauth.users", true), ("ipwhitelist.sourcerange", true), ("ratelimit.average", true),
      ("plugin.oidc.issuer", true), ("chain.middlewares", true), ("addprefix.prefix", true),
      ("headers.customresponseheaders.x-errors", true), ("compress", false), ("retry.attempts", false),
    ])
  func middleware(option: String, isRefused: Bool) {
    let label = "traefik.http.middlewares.m.\(option): x"
    #expect(errors(file(Self.routed(label))).count == (isRefused ? 1 : 0))
    let other = "  other: {image: o, deploy: {labels: {\(label)}}}"
    let using = Self.routed("traefik.http.routers.r.middlewares: m@swarm")
    #expect(errors(file(using, rest: other)).count == (isRefused ? 1 : 0))
  }

  @Test("a port is refused beside a password that its route inherits")
  func inherited() {
    func text(_ location: String) -> String {
      let api = "  api: {image: a, ports: ['81:80'], deploy: {labels: {tercet.route: '\(location):80'}}}\n"
      return file(Self.routed(Self.password), rest: api + Self.definitions)
    }
    #expect(errors(text("a.org/api")).map { $0.contains("services.api.ports") } == [true])
    #expect(errors(text("a.org.uk/api")) == [])
  }

  @Test("`internal` beside `external` is refused, and `encrypted` is left to the cluster")
  func networks() throws {
    #expect(errors(file("", rest: "networks: {n: {external: true, internal: true}}")).count == 1)
    let text = file("", rest: "networks: {n: {driver_opts: {encrypted: ''}}, o: {driver_opts: {mtu: 1}}}")
    let (contents, found) = try StackFile.parse(
      [StackFile.Source(bytes: Array(text.utf8), fileName: "shop.yml")], stackName: "shop", readsBuilds: false
    )
    #expect(contents.encryptedNetworks == ["n"] && found.map(\.path) == ["networks.o.driver_opts.mtu"])
  }

  @Test(
    "Traefik's Docker provider needs its backends on its own node",
    arguments: [
      ("", ["web"]), ("placement: {constraints: [node.role == manager]}", ["web"]), ("mode: global", []),
      ("placement: {constraints: [node.hostname == a]}", []),
    ])
  func dockerProvider(deploy: String, hidden: [String]) throws {
    let traefik = "  proxy: {image: traefik, command: [--providers.docker], deploy: {\(deploy)}}"
    let text = file("labels: [traefik.http.routers.r.rule=x]\ndeploy: {\(deploy)}", rest: traefik)
    let source = StackFile.Source(bytes: Array(text.utf8), fileName: "shop.yml")
    let contents = try StackFile.parse([source], stackName: "shop", readsBuilds: false).0
    #expect(contents.servicesHiddenFromTraefik == hidden)
  }

  @Test("equal warnings are one line that names all their places, and so are all unset variables")
  func equalWarnings() {
    let text = """
      services:
        a: {image: i, expose: [1], user: '${ONE}'}
        b: {image: i, expose: [2], user: '${TWO}'}
        c: {image: i, expose: [3], user: '${ONE}', links: [a]}
      """
    let lines = diagnostics(text).lines
    #expect(lines.count == 3, "\(lines)")
    #expect(
      lines.first?.hasSuffix("services.b.expose (shop.yml:3:17), services.c.expose (shop.yml:4:17)") ?? false)
    #expect(lines.contains { $0.contains("`ONE` (shop.yml:2:36, shop.yml:4:36), `TWO` (shop.yml:3:36)") })
  }
}
