import Cluster
import StackFile
import Testing
import Timing

@Suite("the habits of a Compose project")
struct ComposeProjectTests {
  private static let completed = "{condition: service_completed_successfully}"

  private func project(migrate: String = "", web: String = "depends_on: {migrate: \(completed)}") -> String {
    "services:\n  db: {image: db}\n  migrate: {image: app, \(migrate)}\n  web: {image: app, \(web)}\n"
  }

  private func read(_ texts: String..., profiles: [String] = [], variables: [String: String] = [:]) throws
    -> (
      StackFile.Contents, [Diagnostic]
    )
  {
    let surroundings = StackFile.Surroundings(variables: { variables[$0] })
    let sources = texts.map {
      StackFile.Source(bytes: Array($0.utf8), fileName: "f", surroundings: surroundings)
    }
    return try StackFile.parse(sources, stackName: "shop", profiles: profiles, readsBuilds: false)
  }

  // MARK: depends_on

  @Test(
    "a service that another waits for is a job, and is retried only if the file asks for it",
    arguments: [
      ("", RestartPolicy.Condition.none, 0), ("restart: 'no'", .none, 0),
      ("restart: 'on-failure:2'", .onFailure, 0),
      ("restart: always", .none, 1), ("deploy: {restart_policy: {max_attempts: 2}}", .onFailure, 0),
      ("deploy: {mode: replicated-job}", .onFailure, 0), ("deploy: {mode: global}", .none, 0),
    ])
  func awaited(keys: String, condition: RestartPolicy.Condition, warnings: Int) throws {
    let (stack, found) = try parse(project(migrate: keys))
    #expect(stack.services.map(\.isAwaitedJob) == [false, true, false])
    #expect(stack.services[1].restart.condition == condition && stack.awaitedJobs(of: "web") == ["migrate"])
    #expect(found.count == warnings, "\(found)")
  }

  @Test("the job has a time limit, and no health check can stop it")
  func limits() throws {
    let job = try parse(project(migrate: "healthcheck: {test: probe}")).0.services[1]
    #expect(job.template.healthcheck?.test == ["NONE"] && job.job?.timeLimit == .seconds(3_600))
    let own = try parse(project(migrate: "deploy: {labels: [tercet.job.time-limit=5h]}")).0.services[1]
    #expect(own.job?.timeLimit == .seconds(18_000))
  }

  @Test(
    "a dependency that does not act as in Compose warns",
    arguments: [
      ("", "migrate: {condition: service_completed_successfully, required: false}", "does not wait for it"),
      ("", "db: {condition: service_healthy}", "without waiting for `db` to be healthy"),
      ("", "db: {condition: service_started, restart: true}", "does not restart this one"),
    ])
  func warnings(migrate: String, dependency: String, text: String) throws {
    let (stack, found) = try parse(project(migrate: migrate, web: "depends_on: {\(dependency)}"))
    #expect(found.map { $0.description.contains(text) } == [true], "\(found)")
    #expect(stack.awaitedJobs(of: "web").isEmpty)
  }

  @Test(
    "a dependency is refused if the service would start without the work that it waits for",
    arguments: [
      ("", "migrat: \(completed)", "did you mean `migrate`?"),
      (
        "", "migrate: {condition: service_completed_succesfully}",
        "did you mean `service_completed_successfully`?"
      ),
      ("", "migrate: {conditon: service_completed_successfully}", "did you mean `condition`?"),
      ("deploy: {labels: [tercet.after-update=a]}", "migrate: \(completed)", "cannot wait for `migrate`"),
    ])
  func refusals(migrate: String, dependency: String, text: String) {
    let found = diagnostics(project(migrate: migrate, web: "depends_on: {\(dependency)}"))
    #expect(found.map { $0.severity == .error && $0.description.contains(text) } == [true], "\(found)")
  }

  @Test("`service_healthy` holds for a job that others wait for, and so for those others")
  func healthy() throws {
    let db = "db: {condition: service_healthy}"
    let (stack, found) = try parse(
      project(migrate: "depends_on: {\(db)}", web: "depends_on: {\(db), migrate: \(Self.completed)}"))
    #expect(found.isEmpty && stack.services.map(\.dependencies) == [nil, ["db"], ["db", "migrate"]])
  }

  @Test("an override file adds to `depends_on`, unless it resets an entry")
  func override() throws {
    for (keys, jobs) in [("[db]", ["migrate"]), ("{migrate: !reset null}", []), ("!override [db]", [])] {
      let stack = try read(project(), "services: {web: {depends_on: \(keys)}}").0.stack
      #expect(stack.awaitedJobs(of: "web") == jobs, "\(keys)")
    }
  }

  // MARK: Profiles

  private static let profiled = """
    services:
      a: {image: i}
      b: {image: i, profiles: [one, two]}
      c: {image: i, profiles: [three]}
    """

  @Test(
    "the flag, or else the variable, selects the services",
    arguments: [
      ([], "", "a"), (["two"], "", "ab"), ([], "one, three", "abc"), (["three"], "one", "ac"),
      (["*"], "", "abc"),
    ] as [([String], String, String)])
  func profiles(named: [String], variable: String, names: String) throws {
    let (contents, found) = try read(
      Self.profiled, profiles: named, variables: ["COMPOSE_PROFILES": variable])
    #expect(contents.stack.services.map(\.name).joined() == names && found.isEmpty)
    #expect(contents.inactiveServices.count == 3 - names.count)
  }

  @Test("an inactive service needs none of its variables, files or secrets")
  func inactive() throws {
    let override = """
      services:
        a: {secrets: [shared]}
        c: {user: '${WHO:?}', env_file: gone, secrets: [own, shared], privileged: true}
      secrets: {own: {file: gone}, shared: {content: a}}
      """
    let (contents, found) = try read(Self.profiled, override)
    #expect(found.isEmpty && contents.stack.secrets?.map(\.id.name) == ["shop_shared"])
  }

  @Test("a misspelled profile warns, and a required service of an inactive profile is an error")
  func profileMistakes() throws {
    #expect(try read(Self.profiled, profiles: ["thre"]).1.map(\.remedy) == ["did you mean `three`?"])
    let error = #expect(throws: StackFileError.self) {
      try read(Self.profiled, "services: {a: {depends_on: [c]}}")
    }
    #expect(error?.diagnostics.map(\.remedy) == ["pass --profile three, or write `required: false`"])
    let optional = "services: {a: {depends_on: {c: {condition: service_healthy, required: false}}}}"
    #expect(try read(Self.profiled, optional).1.isEmpty)
  }

  // MARK: env_file

  @Test(
    "a value that Compose would read differently is refused without being shown",
    arguments: [
      ("s3cret", false), ("s3cret$", false), ("s3cret$1#x", false), ("s3cret'a'", false),
      ("s3cret${B}", true),
      ("s3cret$B", true), ("s3cret$$", true), ("\"s3cret\"", true), ("'s3cret' # note", true),
      (" s3cret", true),
    ])
  func environmentFile(value: String, differs: Bool) throws {
    let files = ["e": "B=b\r\nA=\(value)\r\n"]
    let found = diagnostics(file("env_file: e"), files: files)
    #expect(
      found.map(\.severity) == (differs ? [.error, .error] : []) && !found.description.contains("s3cret"))
    let (stack, warnings) = try parse(file("env_file: [{path: e, format: raw}]"), files: files)
    #expect(stack.services[0].template.environment == settings(["A": value, "B": "b"]) && warnings.isEmpty)
    #expect(diagnostics(file("env_file: e\nenvironment: {A: own}"), files: files).isEmpty)
  }

  // MARK: Traefik

  @Test(
    "Traefik's Docker provider warns, and its Swarm provider does not",
    arguments: [
      ("command: --providers.docker", true), ("command: ['--providers.docker.exposedByDefault=false']", true),
      ("environment: {TRAEFIK_PROVIDERS_DOCKER: 'true'}", true),
      ("command: --providers.docker --providers.docker.swarmMode=false", true),
      ("configs: [{source: docker, target: /etc/traefik/traefik.yml}]", true),
      ("configs: [{source: swarm, target: /etc/traefik/traefik.yml}]", false),
      ("command: --providers.docker --providers.docker.swarmMode", false),
      ("command: --providers.swarm", false),
      ("command: --providers.docker=false", false),
      ("command: --providers.docker --providers.swarm.exposedByDefault=false", false),
    ])
  func traefik(keys: String, warns: Bool) {
    let configs = #"""
      configs:
        docker: {content: "providers:\n  docker: {}\n  # swarm: {}\n"}
        swarm: {content: "providers:\n  docker:\n    swarmMode: true\n"}
      """#
    let found = diagnostics(file(keys, rest: configs)).map(\.description)
    #expect(
      found.map { $0.contains("--providers.swarm") && $0.contains("tercet.route") } == (warns ? [true] : []))
  }
}
