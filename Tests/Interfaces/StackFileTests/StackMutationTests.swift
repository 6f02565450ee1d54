import Cluster
import Foundation
import Mutation
import Repository
import StackFile
import TestTraits
import Testing
import Timing
import WireFormat

@Suite("Damaged stack files", .slow, .timed(.blocking))
struct StackMutationTests {
  /// Valid files. One of the values between « and » is damaged at a time.
  private static let samples: [String] =
    [
      "ports: [«127.0.0.1:8080-8081:80-81/udp», {target: «80», published: «81-82», host_ip: «[::1]», mode: «host»}]",
      "command: «sh -c 'echo \"a b\"' c\\ d»\nuser: «1000:1000»\nworking_dir: «/a»\nstop_signal: «SIGRTMIN+3»",
      "environment: [«A=b», «B»]\nhostname: «{{.Task.Slot}}»\nlabels: {a: «0644», «tercet.otel»: «true»}",
      "volumes: [«/a/../b:/c:ro,rshared», «~/a:/d», «./a:/e», {type: tmpfs, target: «/t», tmpfs: {size: «1.5g», mode: «493»}}]",
      "tmpfs: [«/run:size=10m,mode=755,noexec»]\nshm_size: «64mb»\noom_score_adj: «-500»\nrestart: «on-failure:3»",
      "healthcheck: {test: «curl -f a», interval: «1m30.5s», retries: «3», start_period: «100ms»}\nstop_grace_period: «1h»",
      "extra_hosts: [«a:10.0.0.1», «b=[::1]»]\ndns: «1.1.1.1»\ndns_search: «a.org»\ncap_add: [«NET_ADMIN»]",
      "ulimits: {«nofile»: {soft: «1024», hard: «2048»}, nproc: «-1»}\nsysctls: [«net.core.somaxconn=1024»]",
      "logging: {driver: «json-file», options: {max-size: «10m», max-file: «3»}}\nsecurity_opt: [«no-new-privileges:true»]",
      "deploy: {replicas: «2», resources: {limits: {cpus: «0.25», memory: «1.5GiB», pids: «100»}}}",
      "deploy: {update_config: {parallelism: «1», delay: «10s», max_failure_ratio: «0.3», order: «start-first»}}",
      "deploy: {placement: {constraints: [«node.labels.a == b», «node.ip != 10.0.0.0/8»], preferences: [spread: «node.labels.a»]}}",
      "deploy: {labels: {swarm.cronjob.enable: «true», swarm.cronjob.schedule: «0 4 * * *», swarm.cronjob.replicas: «1», tercet.job.start-deadline: «5m»}}",
      "deploy: {labels: {tercet.http-ports: «80,81», tercet.metrics.port: «9100», tercet.uptime.home.url: «https://a.org:8/b», tercet.uptime.home.interval: «30s»}}",
    ].map { file($0) } + [
      "name: «shop»\nservices: {«web»: {image: «a.org:5000/b/c:1.2@sha256:\(String(repeating: "0", count: 64))»}}",
      file(
        "volumes: [«v:/v:nocopy»]\nnetworks: {n: {aliases: [«www»]}}\nsecrets: [{source: s, target: «t», mode: «0440», uid: «1»}]",
        rest: """
          volumes: {v: {name: «data», driver_opts: {type: «nfs», o: «addr=10.0.0.1,rw», device: «:/a»}}}
          networks: {n: {name: «front», external: «true»}}
          secrets: {s: {name: «key», content: «text»}}
          """),
      """
      x-databases:
        db: {memory: «8GB», backup: {repository: «s3://bucket/a», endpoint: «https://a.org:9000», region: «eu», access_key: a, secret_key: b, passphrase: c, schedule: «@hourly», full_every: «1d», retention: «3», queue_limit: «1gb»}, zones: [«a», b], owner: «app», password: «secret-word», port: «5432», parameters: {«work_mem»: «16MB», max_connections: «100»}}
      """,
      """
      services:
        varnish: {image: v}
        purger: {image: p, environment: {PURGER_SERVICE_NAME: «varnish», PURGER_SERVICE_PORT: «81», PURGER_PUBLIC_SITES: «['a.org', 'b.org:8443']»}}
      x-purger: purger
      """,
    ]

  private static let variables = [
    "A": "x", "B": "", "HOME": "/home/a", "BIG": String(repeating: "x", count: 100_000),
  ]

  private static func render(_ sample: String, value: (Int, String) -> String) -> String {
    let pieces = sample.split(omittingEmptySubsequences: false) { $0 == "«" || $0 == "»" }
    return pieces.enumerated().map { $0 % 2 == 0 ? String($1) : value($0 / 2, String($1)) }.joined()
  }

  private static func quoted(_ text: String) -> String {
    let scalars = text.unicodeScalars.map { scalar in
      (32..<127).contains(scalar.value) && scalar != "\"" && scalar != "\\"
        ? String(scalar) : String(format: "\\U%08x", scalar.value)
    }
    return "\"" + scalars.joined() + "\""
  }

  /// A refusal has an error with a line. A stack can be encoded, and applied to a state.
  private static func accepts(_ bytes: [UInt8]) throws -> Bool {
    let surroundings = StackFile.Surroundings(variables: { variables[$0] }, directory: "/srv/shop")
    let stack: Stack
    do {
      stack = try StackFile.parse(bytes: bytes, fileName: "f.yml", stackName: nil, surroundings: surroundings)
        .0
    } catch {
      try #require(error.diagnostics.contains { $0.severity == .error && $0.line >= 1 })
      return false
    }
    var state = State(cluster: "c")
    for intent in [Intent.raise(.current), .deploy(try Stack(decoding: stack.encoded()))] {
      let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: intent)
      _ = state.apply(proposal, at: state.appliedIndex + 1)
    }
    return true
  }

  @Test("the samples are valid before they are damaged", arguments: samples)
  func undamaged(_ sample: String) throws {
    let text = Self.render(sample) { Self.quoted($1) }
    _ = try parse(text, variables: Self.variables, directory: "/srv/shop")
  }

  @Test("a value is refused with its line, or deployed")
  func values() async throws {
    try await Mutation.run(seeds: 2_000) { mutator in
      let sample = mutator.pick(Self.samples)
      let chosen = mutator.below(sample.count { $0 == "«" })
      let text = Self.render(sample) { index, value in
        guard index == chosen else { return Self.quoted(value) }
        let damaged = mutator.mutate(oneOf: [value], words: "{{ $A k us e3").text
        // Numbers are read differently without quotes.
        return mutator.below(4) == 0 ? damaged : Self.quoted(damaged)
      }
      return Array(text.utf8)
    } check: {
      try Self.accepts($0)
    }
  }

  @Test("a whole file is refused with a line, or deployed")
  func files() async throws {
    let merged =
      "x-a: &a {image: i, dns: &d [1.1.1.1]}\nservices:\n  a: *a\n  b:\n    <<: [*a]\n    dns: *d\n"
    let shop = try String(contentsOf: Repository.url("deploy/examples/shop/stack.yml"), encoding: .utf8)
    let corpus = [merged, merged, shop] + Self.samples.map { Self.render($0) { Self.quoted($1) } }
    try await Mutation.run(seeds: 500) {
      $0.mutate(oneOf: corpus, words: "&a *a <<: !reset !!str ? | >- --- [ {")
    } check: {
      try Self.accepts($0)
    }
  }

  @Test("variables are filled in or refused, in a stack file and in a file of variables")
  func interpolation() async throws {
    let corpus = [
      "a$A$$b${A}", "${B:-${C-$A}}c", "${A:?needed}${A:+${B+x}}", "$A-b ${BIG}", #""a\n\$ $A" # c"#,
    ]
    try await Mutation.run(seeds: 600) {
      $0.mutate(oneOf: corpus, words: "$ ${ } :- :? :+ ${A:- $BIG")
    } check: { bytes in
      for rules in VariableRules.allCases {
        var read: [String: String] = [:]
        _ = VariableFile(name: "f.env", bytes: Array("export V=".utf8) + bytes)
          .read(by: rules, environment: { Self.variables[$0] }, into: &read)
        try #require(read.values.allSatisfy { $0.utf8.count <= 1 << 20 })
      }
      return try Self.accepts(Array(file("command: [\(Self.quoted(bytes.text))]").utf8))
    }
  }
}
