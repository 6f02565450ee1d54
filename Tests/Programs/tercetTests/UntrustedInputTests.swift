import APIDocuments
import Cluster
import ClusterAuthority
import FakeManager
import Foundation
import TestTraits
import Testing
import Timing

@testable import tercet

@Suite("Text and files from others", .timed(.clients))
struct UntrustedInputTests {
  @Test("status, ps and log escape control characters")
  func escaping() async throws {
    let text = "x\u{1b}[2J\n\u{9b}\u{202e}y"
    let manager = FakeManager()
    manager.registerNodes()
    manager.decide(.deploy(FakeManager.webStack(image: text)))
    manager.decide(.remove(stack: text))
    await manager.place(ServiceName(stack: "shop", service: "web"))
    manager.updateReport(of: "a") {
      $0.problems = [Problem(.unrecognized(text), "\(text)", subject: text, node: text)]
    }
    try await Operator.withManager(manager) { ana async throws in
      for command in ["status", "ps", "log"] {
        let output = try await ana.tercet(command).output
        #expect(
          output.contains(#"x\x1b[2J\n\x9b\u202ey"#) && !output.contains("\u{1b}"), "\(command): \(output)")
      }
    }
  }

  @Test("an export that an operator has sealed needs an admin's key or --author, and warns without a record")
  func exportAuthor() throws {
    let cluster = try TestCluster()
    func file(by name: String, needsRecord: Bool) throws -> ExportFile {
      let credentials = try cluster.authority.issueOperator(name: name, needsRecord: needsRecord)
      return ExportFile(
        tercetExport: 1, cluster: cluster.identity, created: "",
        sealed: try SealedMessage(Data("{}".utf8), from: credentials))
    }
    func operators(_ grant: Grant, key: String? = nil) -> [AccessList.Operator] {
      let proposal = Proposal(
        request: nil, origin: "", wallClockMilliseconds: 0,
        intent: .access(.grant(operator: "vera", grant, key: key)))
      var state = State(cluster: cluster.identity)
      _ = state.apply(proposal, at: 1)
      return AccessList(state.access, caller: "ana").operators
    }
    let joined = try file(by: "vera", needsRecord: true)
    let first = try file(by: "vera", needsRecord: false)
    let key = try CertificateDetails(pem: joined.sealed.sender).key
    for unknown in [joined, first] {
      let warning = try unknown.checkAuthor(trusted: nil, operators: [])
      #expect(warning?.contains("operator vera") == true)
    }
    #expect(throws: CommandFailure.self) {
      try joined.checkAuthor(trusted: "ben", operators: operators(.admin, key: "another"))
    }
    #expect(throws: CommandFailure.self) {
      try first.checkAuthor(trusted: nil, operators: operators(Grant(.viewer)))
    }
    #expect(try joined.checkAuthor(trusted: "vera", operators: operators(Grant(.viewer))) == nil)
    #expect(try joined.checkAuthor(trusted: nil, operators: operators(.admin, key: key)) == nil)
    #expect(try first.checkAuthor(trusted: nil, operators: operators(.admin)) == nil)
  }
}
