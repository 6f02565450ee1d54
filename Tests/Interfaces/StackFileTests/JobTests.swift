import Cluster
import Foundation
import StackFile
import Testing
import Timing

@Suite("Jobs in stack files")
struct JobTests {
  /// The first of the further labels is on line 8.
  private static func cron(_ labels: String..., deploy: String = "replicas: 0") -> String {
    let lines = (["swarm.cronjob.enable=true"] + labels).map { "    - \"\($0)\"" }
    return (["deploy:", "  \(deploy)", "  labels:"] + lines).joined(separator: "\n")
  }

  private static func read(_ text: String) throws -> (Stack, [Diagnostic]) {
    try StackFile.parse(
      text: text, fileName: "shop.yml", stackName: "shop",
      surroundings: .init(readFile: { FileManager.default.contents(atPath: $0).map { Array($0) } }))
  }

  @Test("swarm-cronjob's labels make a job")
  func labels() throws {
    let keys = Self.cron(
      "swarm.cronjob.schedule=0 4 * * *", "swarm.cronjob.skip-running=1", "swarm.cronjob.replicas=3",
      "swarm.cronjob.registry-auth=false", "tercet.job.start-deadline=2h")
    let (stack, warnings) = try parse(file(keys))
    let job = Job(schedule: try Schedule("0 4 * * *"), skipsRunning: true, startDeadline: .seconds(7_200))
    #expect(stack.services[0].job == job && stack.services[0].mode == .replicated(3))
    #expect(stack.services[0].restart.condition == .none && warnings.isEmpty)
    #expect(try service(Self.cron("swarm.cronjob.schedule=@daily", deploy: "mode: global")).mode == .global)
  }

  @Test("the job modes run at deploy and retry failures")
  func modes() throws {
    let replicated = try service("deploy: {mode: replicated-job, replicas: 4}")
    #expect(replicated.job == Job(runsOnDeploy: true) && replicated.mode == .replicated(4))
    #expect(replicated.restart.condition == .onFailure)
    let global = try service("deploy: {mode: global-job, restart_policy: {condition: none}}")
    #expect(global.job?.runsOnDeploy == true && global.mode == .global && global.restart.condition == .none)
  }

  @Test("an event's label makes a job, which may have a time limit")
  func events() throws {
    let keys =
      "deploy: {replicas: 0, labels: ['tercet.job.after-outage=solr, db', tercet.job.time-limit=90s]}"
    let rest = """
        solr: {image: i}
        db: {image: i}
      x-databases:
        shop: {zones: [a, b], service: db, password: long-enough-password}

      """
    let job = try parse(file(keys, rest: rest)).0.services.compactMap(\.job).first
    #expect(job?.runsAfterOutageOf == ["db", "solr"] && job?.timeLimit == Duration.seconds(90))
    #expect(job?.schedule == nil && job?.runsOnDeploy == false)
  }

  @Test("a disabled schedule leaves a job for manual runs, or an ordinary service")
  func disabled() throws {
    #expect(try service("deploy: {replicas: 0, labels: [swarm.cronjob.enable=false]}").job == Job())
    #expect(try service("deploy: {replicas: 1, labels: [swarm.cronjob.enable=false]}").job == nil)
  }

  @Test(
    "a bad label is refused with its line",
    arguments: [
      ("swarm.cronjob.schedule=0 25 * * *", 8, "`25` is not a valid hour"),
      ("swarm.cronjob.schedule=CRON_TZ=../etc/passwd @daily", 8, "unknown time zone"),
      ("swarm.cronjob.skip-running=yes", 8, "neither `true` nor `false`"),
      ("swarm.cronjob.replicas=0", 8, "from 1 to 1000"), ("tercet.job.start-deadline=5", 8, "not a duration"),
      ("tercet.job.time-limit=0s", 8, "not a duration"), ("tercet.job.after-outage=", 8, "not a list"),
      ("tercet.job.after-outage=solr", 8, "not a service of this stack"),
      ("tercet.job.after-outage=web", 8, "not a service of this stack"),
      ("tercet.job.after-ingress-move=true", 8, "has no ingress"),
      ("other=label", 7, "has no schedule"),
    ])
  func errors(label: String, line: Int, message: String) {
    let found = diagnostics(file(Self.cron(label)))
    #expect(
      found.contains { $0.severity == .error && $0.line == line && $0.message.contains(message) }, "\(found)")
  }

  @Test(
    "a label without its usual effect is refused if the job would not run as meant, and warned of otherwise",
    arguments: [
      ("labels: [swarm.cronjob.enable=true]", "move them to `deploy.labels`", Diagnostic.Severity.error),
      ("labels: [tercet.job.after-outage=db]", "move them to `deploy.labels`", .error),
      ("deploy: {labels: [tercet.job.time-limit=1m]}", "not a job", .warning),
      ("deploy: {labels: [swarm.cronjob.schedule=@daily]}", "swarm.cronjob.enable=true", .error),
      (
        "deploy: {labels: [swarm.cronjob.skip_running=true]}", "did you mean `swarm.cronjob.skip-running`",
        .error
      ),
      (cron("swarm.cronjob.schedule=@daily", deploy: "replicas: 1"), "on its schedule only", .warning),
    ])
  func ineffectiveLabels(keys: String, text: String, severity: Diagnostic.Severity) {
    #expect(diagnostics(file(keys)).contains { $0.description.contains(text) && $0.severity == severity })
  }

  @Test("the labels of update commands are split into words, and share the labels of jobs")
  func updateCommands() throws {
    let keys = """
      deploy:
        labels:
          tercet.before-update: sh -c 'migrate && check'
          tercet.after-update: ""
          tercet.job.time-limit: 90s
      """
    let (stack, warnings) = try parse(file(keys))
    let expected = UpdateCommands(before: ["sh", "-c", "migrate && check"], timeLimit: .seconds(90))
    #expect(stack.services[0].updateCommands == expected && stack.services[0].job == nil && warnings.isEmpty)
  }

  @Test(
    "an update command that would not run as meant is reported",
    arguments: [
      ("labels: [tercet.before-update=migrate]", "move it to `deploy.labels`"),
      ("deploy: {mode: replicated-job, labels: [tercet.after-update=upgrade]}", "a job has no updates"),
      ("deploy: {labels: [tercet.before-update=sh -c 'migrate]}", "not closed"),
      ("deploy: {labels: [tercet.before-update=migrate && check]}", "no shell reads the command"),
    ])
  func updateCommandDiagnostics(keys: String, text: String) {
    #expect(diagnostics(file(keys)).contains { $0.description.contains(text) })
  }

  @Test(
    "beside an update command, `depends_on` is read in both forms, and a misspelled name is reported",
    arguments: ["[web, wep, mail]", "{web: {condition: service_started}, wep: {}}"])
  func dependencies(value: String) throws {
    let (stack, warnings) = try parse(
      """
      services:
        mail: {image: mail, depends_on: \(value)}
        web: {image: web, deploy: {labels: [tercet.before-update=migrate]}}
      """)
    #expect(stack.services.map(\.dependencies) == [["web"], nil])
    #expect(warnings.map { $0.description.contains("did you mean `web`?") } == [true])
  }

  private static let scheduler = """
      cron:
        image: ghcr.io/crazy-max/swarm-cronjob:1.14@sha256:\(String(repeating: "ab", count: 32))
        environment: [TZ=Asia/Tokyo]

    """

  @Test("swarm-cronjob is not deployed, and its TZ is the default of the stack's jobs")
  func schedulerZone() throws {
    let (stack, warnings) = try Self.read(
      file(Self.cron("swarm.cronjob.schedule=@daily"), rest: Self.scheduler))
    #expect(stack.services.map(\.name) == ["web"])
    #expect(stack.services[0].job?.schedule?.description == "CRON_TZ=Asia/Tokyo @daily")
    #expect(warnings.count == 1 && warnings[0].line == 9 && warnings[0].message.contains("unnecessary"))
    let own = try Self.read(file(Self.cron("swarm.cronjob.schedule=TZ=UTC @daily"), rest: Self.scheduler)).0
    #expect(own.services[0].job?.schedule?.zone == .utc)
  }

  @Test("a stack of swarm-cronjob alone is empty, and the warning names its time zone")
  func schedulerAlone() throws {
    let (stack, warnings) = try Self.read("services:\n" + Self.scheduler)
    #expect(stack.services.isEmpty && warnings.first?.remedy?.contains("CRON_TZ=Asia/Tokyo") == true)
  }
}
