import Cluster
import Manager
import NIOCore
import NIOHTTP1
import StackFile
import Testing
import Timing

@testable import SwarmAPI

@Suite struct WriteTests {
  private var scene = Scene()

  /// Every key of a service, those that Swarm lacks included.
  private static let full = """
    services:
      app:
        image: registry.example/app
        entrypoint: [sh, -c]
        command: [serve, --password, hunter22, --token, other-one, "echo '*** $$HOME ***' ü\\u2028🐘"]
        environment: {KEY: "a=b $$c", EMPTY: "", STARS: "***"}
        user: "1:2"
        working_dir: /srv
        hostname: "app-{{.Task.Slot}}"
        labels: {one: "1"}
        volumes:
          - data:/data:nocopy
          - /anonymous
          - /etc:/host:ro,rslave
          - {type: tmpfs, target: /t, tmpfs: {size: 4096, mode: 448}}
        networks: {zeta: {aliases: [z, y]}, alpha: {}}
        ports: ["90", {target: 80, published: 8081, app_protocol: http}, {target: 5, published: 5, mode: host}]
        healthcheck: {test: "check --password=hunter22", interval: 1s, retries: 0}
        stop_grace_period: 0s
        stop_signal: SIGQUIT
        init: true
        read_only: true
        tmpfs: /scratch
        shm_size: 1g
        security_opt: [no-new-privileges]
        cap_add: [net_admin, CAP_CHOWN]
        sysctls: {net.core.somaxconn: "9"}
        ulimits: {nofile: {soft: 1, hard: 2}}
        extra_hosts: ["six=::1", "gateway:host-gateway"]
        dns: 192.0.2.1
        dns_search: example.org
        dns_opt: [rotate]
        group_add: ["7"]
        oom_score_adj: 5
        tty: true
        logging: {options: {max-size: 1m}}
        secrets: [{source: key, mode: 0640, uid: "3"}]
        configs: [page]
        deploy:
          replicas: 2
          labels: {traefik.enable: "true", tercet.movable: "true"}
          resources: {limits: {cpus: "12.5", memory: 1g, pids: 9}, reservations: {cpus: "0.25"}}
          restart_policy: {condition: on-failure, delay: 0s, window: 0s}
          update_config: {parallelism: 0, monitor: 0s, max_failure_ratio: 0.3, order: start-first}
          placement: {constraints: [node.role==manager], preferences: [{spread: node.labels.rack}]}
      pack:
        image: pack:1
        deploy:
          replicas: 0
          labels: [swarm.cronjob.enable=true, "swarm.cronjob.schedule=0 4 * * *", swarm.cronjob.replicas=2]
      migrate: {image: "migrate:1", deploy: {mode: replicated-job}}
      cron: {image: crazymax/swarm-cronjob, environment: [TZ=Europe/Berlin]}
    networks: {zeta: {}, alpha: {}}
    volumes: {data: {driver_opts: {type: none, o: bind, device: /srv/data}, labels: {a: b}}}
    secrets: {key: {content: one}}
    configs: {page: {content: two}}
    """

  /// From Docker 29's `stack deploy`.
  private static let recorded = """
    {"Name":"t_web","Labels":{"com.docker.stack.image":"r.example:5000/web","com.docker.stack.namespace":"t"},
    "TaskTemplate":{"ContainerSpec":{"Image":"r.example:5000/web:latest@\(digest)",
    "Labels":{"com.docker.stack.namespace":"t"},"Env":["A=$1","B"],
    "Privileges":{"CredentialSpec":null,"SELinuxContext":null,"NoNewPrivileges":false},
    "Mounts":[{"Type":"volume","Source":"t_vol","Target":"/v",
    "VolumeOptions":{"Labels":{"com.docker.stack.namespace":"t"}}},{"Type":"volume","Target":"/anon"}],
    "Healthcheck":{"Test":["CMD-SHELL","true"],"Interval":1000000000},"Hosts":["1.2.3.4 h"],
    "CapabilityAdd":["CAP_NET_ADMIN"]},"Resources":{},"RestartPolicy":{"Delay":1000000000},"Placement":{},
    "Networks":[{"Target":"t_default","Aliases":["web"]}],"LogDriver":{"Options":{"max-size":"1m"}},
    "ForceUpdate":0},"Mode":{"Replicated":{}},
    "UpdateConfig":{"Parallelism":1,"MaxFailureRatio":0.3,"Order":"start-first"},
    "EndpointSpec":{"Ports":[{"Protocol":"tcp","TargetPort":80,"PublishedPort":81,"PublishMode":"ingress"}]}}
    """

  private static let digest = "sha256:" + String(repeating: "a", count: 64)

  @Test(
    "a service from Docker's client equals the one from its stack file, and sending it again changes nothing")
  mutating func sameAsFile() throws {
    let file = """
      services:
        web:
          image: r.example:5000/web
          environment: {A: $$1}
          cap_add: [NET_ADMIN]
          ports: ["81:80"]
          healthcheck: {test: "true", interval: 1s}
          volumes: ["vol:/v", /anon]
          extra_hosts: ["h:1.2.3.4"]
          logging: {options: {max-size: 1m}}
          deploy: {update_config: {order: start-first, max_failure_ratio: 0.3}, restart_policy: {delay: 1s}}
      volumes: {vol: {}}
      """
    var expected = try StackFile.parse(text: file, fileName: "stack.yml", stackName: "t").0.services[0]
    expected.template.imagePin = ImagePin(digest: Self.digest)
    expected.replicaOrigin = nil
    let login = "eyJ1c2VybmFtZSI6InUiLCJwYXNzd29yZCI6InAifQ=="
    let created = try scene.send("POST", "/services/create", Self.recorded, login: login)
    #expect(created == .accepted)
    #expect(try scene.service("t/web") == expected)
    #expect(scene.view.state.login(forImage: "r.example:5000/web", ofStack: "t")?.secret == "p")

    let again = try scene.update("/services/t_web") { _ in Self.recorded }
    let unresolved = try scene.update("/services/t_web") { _ in
      Self.recorded.replacing("@" + Self.digest, with: "")
    }
    #expect(again == .unchanged && unresolved == .unchanged)

    let version = try scene.get("/services/t_web").values("Version/Index")[0]
    let forced = Self.recorded.replacing("@" + Self.digest, with: "")
      .replacing(#""ForceUpdate":0"#, with: #""ForceUpdate":1"#)
    let write = try scene.write("POST", "/services/t_web/update?version=\(version)", forced)
    #expect(write.reply?.values("Warnings").first?.contains("pinned build sha256:aaaa") == true)
    #expect(write.imageToResolve?.name == "r.example:5000/web" && write.imageToResolve?.login?.secret == "p")
  }

  @Test("a service that is read and written back stays as it is", arguments: ["app", "pack", "migrate"])
  func roundTrip(name: String) throws {
    var scene = scene
    try scene.deploy(file: Self.full, as: "full")
    let before = try scene.service("full/\(name)")
    let read = try scene.read("/services/full_\(name)")["Spec"]
    // As in Swarm, a written specification has no empty fields.
    let written = try Schema.service.read(try #require(read))
    for _ in 1...2 {
      let outcome = try scene.update("/services/full_\(name)")
      #expect(outcome == (name == "migrate" ? .accepted : .unchanged))
      #expect(try scene.service("full/\(name)") == before)
      #expect(try scene.read("/services/full_\(name)")["Spec"] == written)
    }
  }

  @Test("a port keeps its address when a client changes the ports", arguments: [81, 82])
  func portAddress(changed: Int) throws {
    var scene = scene
    try scene.deploy(file: "services: {app: {image: i, ports: ['127.0.0.1:81:80', '82:80']}}", as: "p")
    try scene.update("/services/p_app") {
      $0.replacing("\"PublishedPort\":\(changed)", with: "\"PublishedPort\":83")
    }
    let ports = try scene.service("p/app").template.ports
    #expect(ports.contains { $0.published == 83 } && ports.map(\.address) == ["127.0.0.1", nil])
  }

  @Test("an update changes what the client has changed, and stores no mask", arguments: [false, true])
  func partialUpdate(masked: Bool) throws {
    var scene = scene
    try scene.deploy(file: Self.full.replacing("traefik.enable", with: "team"), as: "full")
    var expected = try scene.service("full/app")
    expected.mode = .replicated(3)
    expected.replicaOrigin = .scale
    expected.template.environment.append(Setting("NEW", "1"))
    expected.template.environment.sort()
    expected.template.command?.insert("-v", at: 1)
    try scene.update("/services/full_app", masked: masked) {
      $0.replacing(#""Replicas":2"#, with: #""Replicas":3"#).replacing(#""Env":["#, with: #""Env":["NEW=1","#)
        .replacing(#""serve","#, with: #""serve","-v","#)
    }
    #expect(try scene.service("full/app") == expected)
    #expect(
      try scene.read("/services/full_app").values("Spec/TaskTemplate/ContainerSpec/Args").contains("hunter22")
    )
  }

  @Test(
    "a mask that stands for no stored value is refused",
    arguments: [("DB_PASSWORD=***", "OTHER=***", "Env: OTHER"), ("--password=***", "--pass=***", "Args[1]")])
  func strayMask(old: String, new: String, field: String) throws {
    var scene = scene
    let error = #expect(throws: APIError.self) {
      try scene.update("/services/shop_web", masked: true) { $0.replacing(old, with: new) }
    }
    #expect(error?.message.hasPrefix(field) == true)
  }

  @Test("--force replaces the tasks, and a rollback restores the template")
  mutating func forceAndRollBack() throws {
    let original = try scene.service("shop/web")
    let revision = scene.view.state.services[Scene.web]?.revision
    try scene.update("/services/shop_web") { $0.replacing(#""ForceUpdate":0"#, with: #""ForceUpdate":1"#) }
    #expect(scene.view.state.services[Scene.web]?.revision != revision)
    try scene.update("/services/shop_web") { $0.replacing("web:1", with: "web:2") }
    #expect(try scene.service("shop/web").template.image == "web:2")
    try scene.update("/services/shop_web", query: "&rollback=previous")
    #expect(try scene.service("shop/web") == original)
  }

  @Test(
    "what Tercet cannot honour is an error that names it",
    arguments: [
      (
        #""ContainerSpec":{"Image":"a","Privileges":{"CredentialSpec":{"File":"f"}}}"#,
        "Privileges.CredentialSpec"
      ),
      (#""ContainerSpec":{"Image":"a","Future":1}"#, "TaskTemplate.ContainerSpec.Future"),
      (
        #""ContainerSpec":{"Image":"a","Mounts":[{"VolumeOptions":{"Subpath":"s"}}]}"#,
        "Mounts[0].VolumeOptions.Subpath"
      ),
      (#""ContainerSpec":{"Image":"a","Dir":"relative"}"#, "TaskTemplate.ContainerSpec.Dir: `relative`"),
      (#""ContainerSpec":{"Image":"a","Env":"A=1"}"#, "Env: expected a list"),
      (#""ContainerSpec":{"Image":"a","Env":["A=***"]}"#, "Env: A"),
      (#""ContainerSpec":{"Image":"a","Args":["--password=***"]}"#, "Args[0]"),
      (#""ContainerSpec":{"Image":"a"},"Networks":[{"Target":"host"}]"#, "`host` is not supported"),
      (#""Resources":{"Reservations":{"GenericResources":[{"a":1}]}}"#, "Reservations.GenericResources"),
      (#""Runtime":"plugin""#, "Runtime"), (#""ContainerSpec":{}"#, "image"),
    ])
  func unsupported(task: String, name: String) throws {
    let error = try #require(throws: APIError.self) {
      try scene.write("POST", "/services/create", #"{"Name":"x","TaskTemplate":{\#(task)}}"#)
    }
    #expect(error.status == .badRequest && error.message.contains(name), "\(error.message)")
  }

  @Test("a service outside any stack keeps its plain name")
  mutating func standalone() throws {
    let body = """
      {"Name":"py","TaskTemplate":{"ContainerSpec":{"Image":"a","Args":null}},"Mode":{"replicated":{"Replicas":2}}}
      """
    try scene.send("POST", "/services/create", body)
    let document = try scene.get("/services/py")
    #expect(document.values("Spec/Mode/Replicated/Replicas") == ["2"])
    #expect(document["Spec"]?["Labels"] == .object([:]))
    let result = scene
    #expect(throws: APIError.self) { try result.write("POST", "/services/create", body) }
    #expect(throws: APIError.self) { try result.write("POST", "/services/py/update?version=1", body) }
  }

  @Test("a replaced service is accepted, counts as converged, and is in no list")
  mutating func replaced() throws {
    try scene.deploy(file: "x-databases: {t: {zones: [a], service: web, password: p}}", as: "t")
    let write = try scene.write("POST", "/services/create", Self.recorded)
    let id = try #require(write.reply?.values("ID").first)
    #expect(write.edit == nil)
    #expect(try scene.get("/services/\(id)").values("UpdateStatus/State") == ["completed"])
    #expect(try scene.get("/services").values("Spec/Name") == ["ops_agent", "shop_web"])
  }

  @Test("a cron job's schedule may name a time zone")
  mutating func timeZone() throws {
    let body = """
      {"Name":"pack","Labels":{"swarm.cronjob.enable":"true","swarm.cronjob.schedule":"CRON_TZ=Europe/Berlin @daily"},
      "TaskTemplate":{"ContainerSpec":{"Image":"a"}},"Mode":{"Replicated":{"Replicas":0}}}
      """
    try scene.send("POST", "/services/create", body)
    #expect(try scene.service("docker-services/pack").job?.schedule != nil)
  }

  @Test("one file can declare a certificate for `tercet`, and its secrets for Docker's client")
  func certificate() throws {
    let file = """
      services: {web: {image: web, secrets: [site.crt]}}
      secrets: {site.crt: {external: true, name: t_site.crt}}
      x-certificates: {site: {domains: [shop.example], email: ops@shop.example}}
      """
    let stack = try StackFile.parse(text: file, fileName: "stack.yml", stackName: "t").0
    #expect(stack.services[0].template.secrets?.map(\.id.name) == ["t_site.crt"])
  }

  @Test("a client does not wait for a cron job, and waits for a scale after a completed update")
  mutating func progress() throws {
    func state(_ name: String) throws -> [String] {
      try scene.get("/services/\(name)").values("UpdateStatus/State")
    }
    try scene.deploy(file: Self.full, as: "full")
    let jobs = [try state("full_pack"), try state("full_migrate")]
    #expect(jobs == [["completed"], []])
    scene.report(.serving, on: "b")
    scene.apply(.restart(Scene.web))
    scene.apply(.rollout(Scene.web, revision: scene.view.state.appliedIndex, .completed))
    let before = try state("shop_web")
    scene.apply(.scale(Scene.web, replicas: 3))
    let after = try state("shop_web")
    #expect(before == ["completed"] && after.isEmpty)
  }

  @Test("secrets, configs, networks and nodes are written and read back, and a reader gets no content")
  mutating func objects() throws {
    let body = #"{"Name":"t_c","Labels":{"com.docker.stack.namespace":"t","a":"b"},"Data":"cwo="}"#
    let network = #"{"Name":"edge","Driver":"overlay","IPAM":{"Driver":"default","Config":[]}}"#
    let outcomes = [
      try scene.send("POST", "/secrets/create", body), try scene.send("POST", "/configs/create", body),
      try scene.send("POST", "/networks/create", network),
      try scene.update("/nodes/b") {
        $0.replacing("active", with: "drain").replacing(#""rack""#, with: #""d":"1","rack""#)
      },
    ]
    #expect(outcomes == [.accepted, .accepted, .accepted, .accepted])
    let same = try scene.update("/secrets/t_c") { _ in body }
    #expect(same == .unchanged)
    for collection in ["secrets", "configs"] {
      let list = try scene.get(#"/\#(collection)?filters={"label":["com.docker.stack.namespace=t"]}"#)
      #expect(list.values("Spec/Labels/a") == ["b"] && list.values("Spec/Data").isEmpty)
    }
    #expect(try scene.get("/networks/edge").values("Scope") == ["swarm"])
    let node = try #require(scene.view.state.nodes["b"])
    #expect(node.availability == .drained && node.label("d") == "1")
  }
}
