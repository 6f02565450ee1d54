import APIDocuments
import Cluster
import Manager
import ServerSupport
import Testing
import Timing

@testable import tercet

@Suite("Certificates in status, plan and renew")
struct StackCertificateTests {
  private static let day: Int64 = 86_400_000

  private struct Story {
    var state = State(cluster: "c")
    var report: Report?

    mutating func apply(_ intent: Intent) {
      let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: intent)
      let outcome = state.apply(proposal, at: state.appliedIndex + 1).outcome
      #expect(outcome == .accepted, "\(intent.summary)")
    }

    func reader(at time: Int64) -> ViewReader {
      var view = ClusterView.stopped(node: "a")
      view.state = state
      view.wallClockMilliseconds = time
      if let report { view.reports = [.init(report: report, age: .zero)] }
      return ViewReader(view)
    }

    func codes(at time: Int64) -> [ProblemCode] {
      (reader(at: time).status.problemDetails ?? []).filter { $0.subject == "shop/site" }.map(\.code)
    }
  }

  private var stack: Stack {
    var stack = Stack(name: "shop", services: [Service(name: "web", template: TaskTemplate(image: "web:1"))])
    stack.certificates = [
      CertificateSpecification(
        name: "site", domains: ["a.test"], email: "a@a.test", directory: "https://i.test")
    ]
    stack.services[0].template.secrets = stack.certificateFiles.map { SecretMount($0, target: "/\($0.name)") }
    return stack
  }

  private func bundle(directory: String?) -> CertificateBundle {
    let leaf = LeafCertificate(
      domains: ["a.test"], directory: directory, serial: directory == nil ? "0" : "1", issuedMilliseconds: 0,
      notAfterMilliseconds: 90 * Self.day)
    return CertificateBundle(chain: SecretContent([1]), key: SecretContent([2]), leaf: leaf)
  }

  @Test("status names each reason why visitors may not get a valid certificate")
  func problems() throws {
    var story = Story()
    var node = NodeDescription(name: "a", zone: "a", address: "10.0.0.1")
    node.runsContainers = true
    story.apply(.raise(.current))
    story.apply(.register(node))
    story.apply(.deploy(stack))
    let task = Assignment(
      service: ServiceName(stack: "shop", service: "web"), slot: 1, node: "a", revision: 3)
    story.apply(.assign(remove: [], add: [task]))
    let keys = CertificateKeys(
      accountKey: SecretContent([3]), thumbprint: "t", bundle: bundle(directory: nil))
    story.apply(.certificate("shop/site", .prepare(keys)))
    #expect(story.codes(at: 1) == [.certificateNotIssued])

    story.apply(.certificate("shop/site", .begin(node: "a")))
    let goal = CertificateGoal(index: story.state.appliedIndex, name: "shop/site")
    #expect(goal.progress(in: story.reader(at: 1).progress(ofStack: nil)) == .moving)
    story.apply(.certificate("shop/site", .fail(order: story.state.appliedIndex, reason: "down")))
    #expect(story.codes(at: 1) == [.certificateOrderFailed, .certificateNotIssued])
    #expect(
      goal.progress(in: story.reader(at: 1).progress(ofStack: nil))
        == .failed("the order of shop/site failed on a: down"))

    story.apply(.certificate("shop/site", .begin(node: "a")))
    story.apply(
      .certificate("shop/site", .issue(order: story.state.appliedIndex, bundle(directory: "https://i.test"))))
    #expect(story.codes(at: 1) == [])
    // The task is never replaced.
    #expect(story.codes(at: Self.day) == [.certificateNotInUse])
    #expect(story.codes(at: 76 * Self.day) == [.certificateExpiring, .certificateNotInUse])

    let reader = story.reader(at: 1)
    #expect(reader.stack(named: "shop") == stack)
    #expect(
      reader.export.stacks.first?.certificates?.first?.keys?.bundle == bundle(directory: "https://i.test"))
    let secrets = StackSecrets(of: stack, known: reader.secretList)
    #expect(secrets.obstacles.isEmpty && secrets.changes.isEmpty && secrets.resolved == stack)

    // The container of a removed task shows the earlier certificate for as long as it gets traffic.
    let old = try #require(story.state.tasks(of: task.service).first)
    story.apply(.assign(remove: [old.id], add: []))
    for (phase, outdated) in [(TaskReport.Phase.serving, ["shop/web"]), (.starting, [])] {
      var report = Report(description: node, process: 1, sequence: 1, appliedIndex: story.state.appliedIndex)
      report.tasks = [TaskReport(task: old.id, name: old.containerName, phase: phase)]
      story.report = report
      #expect(story.reader(at: 1).progress(ofStack: nil).certificates?.first?.outdatedServices == outdated)
    }
  }

  @Test("plan shows a changed domain, and that an order follows")
  func plan() {
    var wider = stack
    wider.certificates?[0].domains.append("b.test")
    let changes = Plan(from: stack, to: wider).changes
    #expect(changes.map(\.kind) == [.certificate] && changes.first?.keys.map(\.new) == ["a.test, b.test"])
    #expect(changes.first?.effect?.contains("port 80") == true)
  }
}
