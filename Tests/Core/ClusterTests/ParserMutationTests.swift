import Cluster
import Foundation
import Mutation
import TestTraits
import Testing
import WireFormat

@Suite("Damaged input to the core's parsers", .slow, .timed(.blocking))
struct ParserMutationTests {
  @Test("a template is refused, or filled in within the limit")
  func templates() async throws {
    let corpus = [
      "http://{{.Node.Address}}:80/{{ .Task.Slot }}", #"{{index .Service.Labels "a" | or "x"}}"#,
      #"{{.Task.Slot | printf "%.3s-%02s %v" (slice .Node.ID 0 1) (len .Service.Labels.a)}}"#,
      #"{{if eq .Task.Slot "1"}}one{{else if not (ne .Node.Zone `b`)}}two{{else}}y{{end}}"#,
      #"a {{- /* note */ -}} {{join "\t" .Service.Name "b"}}{{"{{"}}"#, "{{print 1 true .Service.Labels}}",
      "{{.Service.Labels}}{{.Service.Labels.a}}",
    ]
    let labels = [Setting("a", String(repeating: "é", count: 1_000))]
    let task = DesiredTask(
      id: TaskID(300), service: ServiceName(stack: "shop", service: "web"), slot: 2, node: "a1", revision: 9,
      attempt: 0)
    try await Mutation.run(seeds: 3_000) {
      $0.mutate(oneOf: corpus, words: "{{ }} {{end}} {{else}} (print |len %255s .Service.Labels")
    } check: { bytes in
      var template = TaskTemplate(image: "i")
      template.hostname = bytes.text
      template.labels = [Setting("l", bytes.text)]
      let node = NodeDescription(name: "a1", zone: "a", address: "10.0.0.1")
      let filled = template.filled(for: task, on: node, serviceLabels: labels).hostname ?? ""
      let check = template.checkPlaceholders(serviceLabels: labels)
      if !check.isTooLarge {
        try #require(filled.utf8.count <= bytes.text.utf8.count + PlaceholderCheck.maximumBytes)
      }
      return check.unknown.isEmpty && !check.isTooLarge
    }
  }

  @Test("a schedule is refused, or reads back from its own text and is due only in the future")
  func schedules() async throws {
    let corpus = [
      "0 4 * * *", "*/20 * * * * *", "50/5 9-10 1,15 FEB-nov Mon-tue", "0 0 29 2 ?", "@every 1h30m10.5s",
      "@weekly",
      "CRON_TZ=Berlin 30 2 * * 0-6/2",
    ]
    let berlin = TimeZoneRules(name: "Berlin", rule: "CET-1CEST,M3.5.0,M10.5.0/3")
    try await Mutation.run(seeds: 2_000) {
      $0.mutate(oneOf: corpus, words: "* / - , 7 31 59 sun @ TZ= ns")
    } check: { bytes in
      guard let schedule = try? Schedule(bytes.text, zoneNamed: { _ in berlin }) else { return false }
      try #require(try Schedule(schedule.description, zoneNamed: { _ in berlin }) == schedule)
      for time in [0, 1_806_195_599, Schedule.endOfTime - 1] {
        try #require(schedule.next(after: time, anchor: 1_700_000_000) ?? .max > time)
      }
      return true
    }
  }

  @Test("a time zone's file or rule is refused, or has an offset at any time")
  func timeZones() async throws {
    let file = Array(try Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/Europe/Berlin")))
    let rules = ["CET-1CEST,M3.5.0,M10.5.0/3", "<-03>3:30:15<-02>,J60/-2,300/25:30", "IST-5:30"]
    try await Mutation.run(seeds: 1_000) {
      $0.below(2) == 0 ? $0.mutate(file) : $0.mutate(oneOf: rules)
    } check: { bytes in
      guard let zone = TimeZoneRules(name: "z", tzif: bytes) ?? TimeZoneRules(name: "z", rule: bytes.text)
      else {
        return false
      }
      let daily = try Schedule("30 2 * * *", defaultZone: zone)
      for time: Int64 in [0, 1_806_195_599] { try #require(daily.next(after: time) ?? 0 > time) }
      return true
    }
  }

  @Test("a ban expression is refused, or has no part that could end Varnish's command")
  func bans() async throws {
    let corpus = [
      #"obj.http.x-url ~ "^/news/(a|b)+\.css$" && obj.status != 404"#,
      "obj.age > 1.5h && req.http.host == a.org",
      #"req.url !~ (?i)^/[^a-z\d[:alpha:]]{2,30}?(?:x|\x41|\p{L})*+\b(?<n>.)\1(?=y)"#,
      #"obj.http.x-url == "/a\"b\\c""#, #"obj.http.x ~ \Q.*\E(a{3}){2,}[\]-]\x{41}"#,
    ]
    try await Mutation.run(seeds: 3_000) {
      $0.mutate(oneOf: corpus, words: #"( ) (? (?: [ ] [^ {1, } \ \x \Q | && ~"#)
    } check: { bytes in
      guard let ban = try? BanExpression(parsing: bytes.text) else { return false }
      let parts = ban.conditions.flatMap { [$0.field, $0.comparison, $0.argument] }
      try #require(!parts.isEmpty && parts.allSatisfy { !$0.isEmpty && $0.utf8.allSatisfy { $0 >= 32 } })
      return true
    }
  }

  @Test("a record is refused, or survives being written and read again")
  func wireRecords() async throws {
    var replica = Replica()
    replica.accept(
      .raise(.current), .register(described("a", cache: "a")), .deploy(shop(template(published: 80))))
    replica.accept(.assign(remove: [], add: [task(1, on: "a", revision: 3)]))
    let types = CodedType.all + [CodedType(name: "State") { [state = replica.state] _ in state }]
    let corpus = (1...4).flatMap { (seed: UInt64) in
      types.map { $0.value(seed: seed, style: seed == 1 ? .full : .any) }
    }
    let encodings = corpus.map { $0.encoded() }
    // The first byte selects the type.
    try await Mutation.run(seeds: 5_000) { mutator in
      let index = mutator.below(corpus.count)
      return [UInt8(index % types.count)] + mutator.mutate(encodings[index])
    } check: { bytes in
      try corpus[Int(bytes[0])].typeAccepts(Array(bytes.dropFirst()))
    }
  }
}

extension WireDecodable where Self: WireEncodable {
  fileprivate func typeAccepts(_ bytes: [UInt8]) throws -> Bool {
    guard let value = try? Self(decoding: bytes) else { return false }
    let written = value.encoded()
    let rewritten = try Self(decoding: written).encoded()
    try #require(rewritten == written)
    return true
  }
}
