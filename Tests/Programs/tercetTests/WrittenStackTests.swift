import Cluster
import Foundation
import Raft
import Repository
import StackFile
import Testing

@testable import tercet

@Suite("A deployed stack as a stack file")
struct WrittenStackTests {
  /// Other paths than those of time zones are their own content.
  private static func read(_ text: String, variables: [String: String] = [:]) throws -> Stack {
    let surroundings = StackFile.Surroundings(
      variables: { variables[$0] },
      readFile: {
        $0.hasPrefix("/usr/") ? FileManager.default.contents(atPath: $0).map(Array.init) : Array($0.utf8)
      })
    return try StackFile.parse(text: text, fileName: "stack.yml", stackName: nil, surroundings: surroundings)
      .0
  }

  /// Writes the stack with and without its hidden values, as a terminal gets it, and reads it again.
  private static func checkRoundTrip(of original: Stack, sourceLocation: SourceLocation = #_sourceLocation)
    throws
  {
    var stack = original
    stack.services = stack.services.map { $0.keepingReplicas(of: nil) }
    // The file has only the path of each content, so all get the same content.
    stack.secrets = stack.secrets?.map {
      SecretDefinition($0.id, content: SecretContent(Array("content".utf8)), isTemplate: $0.isTemplate)
    }
    for reveals in [false, true] {
      let (text, hidden) = try WrittenStack.file(of: stack, reveals: reveals)
      let variables = Dictionary(
        uniqueKeysWithValues: hidden.names.map { ($0, hidden.values[$0] ?? "content") })
      var again = try read(Terminal.pipe.escaped(text), variables: variables)
      again.services = again.services.map { $0.keepingReplicas(of: nil) }
      let changes = Plan(from: stack, to: again).changes.map { "\($0.name): \($0.keys)" }
      let isSame = again == stack
      #expect(isSame, "\(changes)\n\(text)", sourceLocation: sourceLocation)
    }
  }

  private static let plone = "deploy/examples/plone/stack.yml"
  private static let examples: [[String]] =
    [
      ["deploy/examples/shop/stack.yml"], [plone],
      ["deploy/examples/django/compose.yaml", "deploy/examples/django/tercet.yaml"],
      ["Tests/System/site/public/generated.yml", "deploy/examples/plone/cookieplone.yml"],
    ] + ploneOverrides.map { [plone, "deploy/\($0).yml"] }
  private static let ploneOverrides = [
    "examples/plone/lab", "examples/plone/monitoring", "examples/plone/replicas", "providers/cloudflare",
    "providers/hetzner-cloud", "providers/hetzner-robot", "providers/rfc2136", "providers/route53",
  ]

  @Test("every example is read back as it is", arguments: examples)
  func example(files: [String]) throws {
    var sources = try StackArgument.sources(at: files.map { Repository.url($0).path })
    for place in sources.indices { sources[place].surroundings.variables = { Self.exampleVariables[$0] } }
    try Self.checkRoundTrip(of: try StackFile.parse(sources, stackName: "site").0)
  }

  @Test("the list of examples has every stack file among the examples and the providers")
  func allExamples() throws {
    let examples = try FileManager.default.contentsOfDirectory(atPath: Repository.url("deploy/examples").path)
    var files: Set<String> = []
    for directory in examples.map({ "deploy/examples/\($0)" }) + ["deploy/providers"] {
      let names = (try? FileManager.default.contentsOfDirectory(atPath: Repository.url(directory).path)) ?? []
      files.formUnion(
        names.filter { $0.hasSuffix(".yml") || $0.hasSuffix(".yaml") }.map { "\(directory)/\($0)" })
    }
    #expect(files == Set(Self.examples.joined().filter { $0.hasPrefix("deploy/") }))
  }

  private static let exampleVariables = [
    "ACME_AUTHORITY": "stack.yml", "ACME_DIRECTORY": "https://ca.example.org/directory",
    "BACKEND_IMAGE": "backend", "DB_PASSWORD": "f", "STACK_NAME": "site",
    "INGRESS_NAMES": "www.example.org", "INGRESS_NAME_SERVER": "ns1.example.org",
    "OTLP_ENDPOINT": "http://10.0.0.9:4318",
    "PLONE_ADDRESS": "203.0.113.10/24", "PLONE_ADMIN_PASSWORD": "a", "PLONE_BACKUP_PASSPHRASE": "b",
    "PLONE_DB_PASSWORD": "c",
    "PLONE_EMAIL": "a@example.org", "PLONE_HOST": "www.example.org", "PLONE_URL": "https://www.example.org/",
    "POSTGRES_PASSWORD": "d", "SECRET_KEY": "e", "SITE_ADDRESS": "203.0.113.10/24",
    "SITE_HOST": "www.example.org",
  ]

  @Test("every key is read back as it is", arguments: [EveryKey.services, EveryKey.jobs, EveryKey.data])
  func everyKey(text: String) throws { try Self.checkRoundTrip(of: try Self.read(text)) }

  @Test("a stack whose file has only swarm-cronjob is read back, although it is empty")
  func empty() throws {
    try Self.checkRoundTrip(
      of: try Self.read("name: cron\nservices: {cron: {image: crazymax/swarm-cronjob}}"))
  }

  @Test("no hidden value is in the file")
  func hidesValues() throws {
    for text in [EveryKey.services, EveryKey.jobs, EveryKey.data] {
      let stack = try Self.read(text)
      for part in [stack] + stack.services.map(stack.excerpt(with:)) {
        #expect(try !WrittenStack.file(of: part, reveals: false).text.contains("hush"))
      }
      #expect(try WrittenStack.file(of: stack, reveals: true).text.contains("hush"))
    }
  }

  /// No text begins with a byte order mark: Yams drops it there, so no stack file can express that.
  private static let pieces = [
    "$", "$$", "${A}", "'", "\"", "\\", " ", "\t", "\n", "\r\n", "#", ": ", "- ", "*a", "&a", "!", "<<", "~",
    "null", "no",
    "0644", "1.10", "1e3", "22:22", "[", "}", ",", "|", ">", "%", "---", "a", "x-", "é", "\u{301}", "\u{a0}",
    "\u{85}",
    "\u{1b}[2J", "\u{7f}", "\u{202e}", "\u{2028}", "a\u{feff}", "\u{fff9}", "😀",
  ]

  @Test("generated texts and numbers are read back as they are", arguments: 0..<40)
  func generated(seed: Int) throws {
    var random = SplitMix64(seed: UInt64(seed))
    func text() -> String {
      (0..<Int.random(in: 0...4, using: &random)).compactMap { _ in Self.pieces.randomElement(using: &random)
      }.joined()
    }
    func settings() -> [Setting] {
      Set((0..<4).map { _ in text() }).sorted().filter { !$0.isEmpty }.map { Setting($0, text()) }
    }
    var template = TaskTemplate(image: "web:1")
    template.networks = ["shop_default"]
    template.command = [text(), text(), text()]
    template.environment = settings()
    template.labels = settings()
    template.healthcheck = Healthcheck(test: ["CMD", text(), text()])
    template.mounts = [Mount(kind: .bind, source: "/a" + text(), target: "/b" + text())]
    template.stopGracePeriod = .milliseconds(Int.random(in: 0...9_000_000, using: &random))
    template.resources.limitNanoCPUs = Int64.random(in: 10_000_000...64_000_000_000, using: &random)
    template.resources.limitMemoryBytes =
      Int64.random(in: 6...9_000, using: &random) << Int64.random(in: 20...30, using: &random)
    var service = Service(name: "web", template: template, labels: settings())
    service.update.maximumFailurePermille = Int.random(in: 0...1_000, using: &random)
    var database = DatabaseSpecification(
      name: "shop", zones: ["a"], owner: "shop", password: text(), clientNetworks: ["10.0.0.0/8"])
    database.clientScope = .ownNetworks
    try Self.checkRoundTrip(of: Stack(name: "shop", services: [service], databases: [database]))
  }
}
