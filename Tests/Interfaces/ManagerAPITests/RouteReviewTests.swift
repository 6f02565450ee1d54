import Cluster
import Crypto
import Foundation
import Manager
import OperatorServer
import ServerSupport
import SwiftASN1
import Testing
import X509

@Suite("The review of own certificates")
struct RouteReviewTests {
  private typealias Pair = (chain: String, key: String)

  private static let now = Date(timeIntervalSince1970: 1_800_000_000)
  private var view = ClusterView.stopped(node: "a")

  init() {
    view.wallClockMilliseconds = Int64(Self.now.timeIntervalSince1970) * 1_000
    commit(.raise(.current), .network(.enable(NetworkSettings())), .network(.activate(NetworkSettings())))
  }

  private mutating func commit(_ intents: Intent...) {
    for intent in intents {
      let proposal = Proposal(request: nil, origin: "test", wallClockMilliseconds: 0, intent: intent)
      let outcome = view.state.apply(proposal, at: view.state.appliedIndex + 1).outcome
      #expect(outcome == .accepted)
    }
  }

  private func pair(_ name: String = "a.test", by issuer: String? = nil, days: ClosedRange<Double> = -1...9)
    throws -> Pair
  {
    let key = Certificate.PrivateKey(P256.Signing.PrivateKey())
    let certificate = try Certificate(
      version: .v3, serialNumber: .init(), publicKey: key.publicKey,
      notValidBefore: Self.now + days.lowerBound * 86_400, notValidAfter: Self.now + days.upperBound * 86_400,
      issuer: DistinguishedName { CommonName(issuer ?? name) },
      subject: DistinguishedName { CommonName(name) },
      signatureAlgorithm: .ecdsaWithSHA256,
      extensions: Certificate.Extensions { SubjectAlternativeNames([.dnsName(name)]) }, issuerPrivateKey: key)
    return (try certificate.serializeAsPEM().pemString + "\n", try key.serializeAsPEM().pemString)
  }

  private func deploy(_ pair: Pair, hosts: [String] = ["a.test"]) -> Intent {
    var service = Service(name: "web", template: TaskTemplate(image: "web"))
    var settings = RouteTLS()
    settings.pair = ["chain", "key"]
    service.setRoutes(hosts.map { HostRoute(host: $0, port: 80) })
    service.endpoint?.routeTLS = settings
    var stack = Stack(name: "shop", services: [service])
    stack.secrets = zip(settings.pairSecrets, [pair.chain, pair.key]).map {
      SecretDefinition($0, version: "\($1.hashValue.magnitude)", content: SecretContent(Array($1.utf8)))
    }
    return .deploy(stack)
  }

  private func review(_ intent: Intent) -> RouteReview { RouteReview(of: intent, origin: "test", in: view) }

  @Test("an unfit certificate is refused only where it would replace a working one")
  mutating func unfit() throws {
    let unfit = try [
      ("expired on 2027-01-14", pair(days: -9...(-1))), ("is not valid before 2027-01-16", pair(days: 1...9)),
      ("is for other names (*.a.test)", pair("*.a.test")),
    ]
    for (text, pair) in unfit {
      let found = review(deploy(pair))
      #expect(found.refusal == nil && found.faults.first?.text.contains(text) == true)
      commit(deploy(pair))
    }
    let good = try pair()
    commit(deploy(good))
    for (text, pair) in unfit { #expect(review(deploy(pair)).refusal?.contains(text) == true) }
    #expect(review(deploy(good, hosts: ["a.test", "new.test"])).refusal == nil)
  }

  @Test("a pair without a handshake is refused for a new host too, but blocks no deploy that keeps it")
  mutating func unusable() throws {
    let good = try pair()
    let unusable: [(String, Pair)] = [
      ("does not match its key", (good.chain, try pair().key)), ("chain first", (good.key, good.chain)),
      ("passphrase", (good.chain, good.key.replacing("PRIVATE", with: "ENCRYPTED PRIVATE"))),
      ("damaged", (good.chain.replacing("\nMII", with: "\nAAA"), good.key)),
      ("64 KiB", (String(repeating: good.chain, count: 200), good.key)),
    ]
    for (text, pair) in unusable {
      #expect(review(deploy(pair)).refusal?.contains(text) == true, "\(text)")
      commit(deploy(pair))
      #expect(review(deploy(pair)).refusal == nil)
    }
    #expect(review(deploy((good.key + "\n" + good.chain, good.chain + good.key))).refusal == nil)
  }

  @Test("a removed service that still hands over its route is no part of the deployed stack")
  mutating func leaving() {
    for name in ["web", "app"] {
      var service = Service(name: name, template: TaskTemplate(image: "web"))
      service.setRoutes([HostRoute(host: "a.test", port: 80)])
      commit(.deploy(Stack(name: "shop", services: [service])))
    }
    #expect(view.state.services.count == 2)
    #expect(ViewReader(view).stack(named: "shop")?.services.map(\.name) == ["app"])
  }

  @Test("a missing, foreign or expired intermediate is a warning")
  func intermediate() throws {
    let leaf = try pair(by: "ca")
    let rests = try [
      "", pair("other").chain, pair("ca", days: -9...(-1)).chain, pair("ca", by: "root").chain,
    ]
    let found = rests.map { review(deploy((leaf.chain + $0, leaf.key))) }
    #expect(found.map(\.warnings.count) == [1, 1, 1, 0] && found.allSatisfy { $0.refusal == nil })
  }
}
