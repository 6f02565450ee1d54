import Cluster
import Testing
import Timing

@Suite("Certificates' accounts, and the issuer's answers")
struct CertificateOrderTests {
  private static let day: Int64 = 86_400_000

  private struct Story {
    var replica: Replica
    var time: Int64 = 0
    private var serial = 0

    init(at level: FeatureLevel = .current) { replica = Replica(withRolesAt: level) }

    subscript(stack: String) -> CertificateState? { replica.state.certificates["\(stack)/site"] }

    @discardableResult
    mutating func apply(_ change: CertificateChange, to stack: String = "shop") -> Outcome {
      let intent = Intent.certificate("\(stack)/site", change)
      return replica.apply(
        Proposal(request: nil, origin: "manager/a", wallClockMilliseconds: time, intent: intent)
      )
      .outcome
    }

    mutating func deploy(_ name: String = "shop", email: String = "a@a.test", issuer: String = "one") {
      var stack = Stack(name: name, services: shop().services)
      stack.certificates = [
        CertificateSpecification(
          name: "site", domains: ["a", "b", "c"].map { "\($0).\(name).test" }, email: email,
          directory: "https://\(issuer).test")
      ]
      replica.accept(.deploy(stack))
      prepare(name)
    }

    mutating func prepare(_ stack: String) {
      let bundle = bundle(of: stack, directory: nil)
      let keys = CertificateKeys(accountKey: SecretContent([1]), thumbprint: "t\(serial)", bundle: bundle)
      apply(.prepare(keys), to: stack)
    }

    /// Runs an order, and returns the first letters of its domains.
    @discardableResult
    mutating func order(failing: String = "", _ change: ((inout OrderRejection) -> Void)? = nil) -> String {
      apply(.begin(node: "a"))
      let id = replica.state.appliedIndex
      let domains = self["shop"]?.orderedDomains ?? []
      var rejection = OrderRejection(reason: "no")
      rejection.domains = domains.filter { failing.contains($0.prefix(1)) }
      change?(&rejection)
      let issued = bundle(of: "shop", directory: "https://one.test")
      let succeeds = change == nil && rejection.domains.isEmpty
      #expect(apply(succeeds ? .issue(order: id, issued) : .reject(order: id, rejection)) == .accepted)
      return domains.map { $0.prefix(1) }.joined()
    }

    /// Lets each order that is due before `end` fail for all domains, and returns their times.
    mutating func fail(until end: Int64, arrivingAfter first: Int = .max) -> [Int64] {
      var times: [Int64] = []
      while let next = self["shop"]?.nextOrderMilliseconds(at: time), next < end, times.count < 5_000 {
        time = next
        times.append(next)
        order(failing: "abc")
        if times.count >= first { apply(.arrive) }
      }
      return times
    }

    private mutating func bundle(of stack: String, directory: String?) -> CertificateBundle {
      serial += 1
      let leaf = LeafCertificate(
        domains: self[stack]?.orderedDomains ?? [], directory: directory, serial: "\(serial)",
        issuedMilliseconds: time, notAfterMilliseconds: time + 90 * CertificateOrderTests.day)
      return CertificateBundle(chain: SecretContent([1]), key: SecretContent([2]), leaf: leaf)
    }
  }

  private func issued() -> Story {
    var story = Story()
    story.deploy()
    story.order()
    return story
  }

  @Test("an account is that of one issuer and one contact, also after a change of either")
  func accounts() {
    var story = Story()
    story.deploy()
    story.deploy("blog", email: "A@a.test")
    story.deploy("wiki", email: "b@a.test")
    story.deploy("mail", issuer: "two")
    #expect(["shop", "blog", "wiki", "mail"].map { story[$0]?.thumbprint } == ["t1", "t1", "t3", "t4"])
    story.deploy("mail")
    story.deploy("blog", email: "c@a.test")
    #expect(["shop", "blog", "mail"].map { story[$0]?.thumbprint } == ["t1", "t6", "t1"])
  }

  @Test("accounts from before stay, and a new certificate joins one that the issuer knows")
  func earlierAccounts() {
    var story = Story(at: FeatureLevel(rawValue: 8))
    story.deploy("blog")
    story.deploy()
    story.order()
    story.replica.accept(.raise(.current))
    story.prepare("blog")
    story.deploy("wiki")
    #expect(["blog", "shop", "wiki"].map { story[$0]?.thumbprint } == ["t1", "t2", "t2"])
  }

  @Test("a closed account is replaced for all of its certificates, once")
  func closedAccount() {
    var story = issued()
    story.deploy("blog")
    story.order { $0.closedAccount = "t1" }
    #expect(story.apply(.begin(node: "a"), to: "blog").isRefused)
    story.prepare("blog")
    story.prepare("shop")
    story.order { $0.closedAccount = "t1" }
    #expect(story["shop"]?.thumbprint == "t5" && story["blog"]?.thumbprint == "t5")
    #expect(story["shop"]?.isAccountRetired == false && story["shop"]?.isAsSpecified == true)
  }

  @Test(
    "in the last quarter of the lifetime, a domain that has failed twice is left out, and tried again afterwards"
  )
  func omitsDomain() {
    var story = issued()
    story.time = 60 * Self.day
    #expect((1...3).map { _ in story.order(failing: "a") } == ["abc", "abc", "abc"])
    // One failure of `b` is not enough, and an outage of the issuer changes nothing.
    story.order(failing: "ab")
    story.order { _ in }
    story.time = 68 * Self.day
    #expect(story.order(failing: "a") == "bc")
    #expect(story["shop"]?.missingDomains == ["a.shop.test"] && story["shop"]?.failures == 5)
    #expect(story["shop"]?.nextOrderMilliseconds(at: story.time) == story.time + 1_500_000)
    #expect(story.order(failing: "a") == "abc")
    story.time = 136 * Self.day
    #expect((1...3).map { _ in story.order(failing: "ac") } == ["bc", "bc", "b"])
    #expect(story.order() == "abc" && story["shop"]?.failures == 0)
  }

  @Test("just before the expiry, one failure is enough")
  func omitsAtOnce() {
    var story = issued()
    story.time = 90 * Self.day - 60_000
    #expect((1...2).map { _ in story.order(failing: "a") } == ["abc", "bc"])
  }

  @Test("a revoked certificate does not wait for a failing domain")
  func omitsAfterRevocation() throws {
    var story = issued()
    story.time = 10 * Self.day
    story.apply(try #require(story["shop"]?.advice(toRenewIn: (9 * Self.day)...story.time, at: story.time)))
    #expect((1...3).map { _ in story.order(failing: "a") } == ["abc", "abc", "bc"])
  }

  @Test("no domain is left out of a first order or an operator's, or if all fail")
  func omitsNothing() {
    var story = Story()
    story.deploy()
    #expect((1...3).map { _ in story.order(failing: "a") } == ["abc", "abc", "abc"])
    story.order()
    story.time = 80 * Self.day
    #expect((1...3).map { _ in story.order(failing: "abc") } == ["abc", "abc", "abc"])
    story.order(failing: "a")
    story.apply(.renew)
    #expect(story.order(failing: "a") == "abc")
    #expect(story.order(failing: "a") == "bc")
  }

  @Test("Retry-After lengthens one delay, by at most a week, and does not bind an operator")
  func retryAfter() {
    var story = issued()
    for (asked, delay) in [(3_600_000, 3_600_000), (1_000, 120_000), (.max, 7 * Self.day)] as [(Int64, Int64)]
    {
      story.order { $0.retryAfterMilliseconds = asked }
      #expect(story["shop"]?.nextOrderMilliseconds(at: 0) == delay)
    }
    story.apply(.renew)
    #expect(story["shop"]?.nextOrderMilliseconds(at: 0) == 0)
  }

  @Test("the issuer's window can only bring a renewal forward, and only that of its certificate")
  func advice() throws {
    var story = issued()
    let certificate = try #require(story["shop"])
    let now = 10 * Self.day
    #expect(certificate.advice(toRenewIn: (59 * Self.day)...(61 * Self.day), at: now) == nil)
    story.apply(try #require(certificate.advice(toRenewIn: (20 * Self.day)...(21 * Self.day), at: now)))
    #expect(story["shop"]?.nextOrderMilliseconds(at: now).map { $0 / Self.day } == 20)
    let revocation = try #require(story["shop"]?.advice(toRenewIn: 0...1, at: now))
    story.apply(revocation)
    #expect(story["shop"]?.nextOrderMilliseconds(at: now) == now)
    #expect(story["shop"]?.advice(toRenewIn: 0...2, at: now + 1) == nil)
    story.time = now
    story.order()
    #expect(story.apply(revocation).isRefused)
    #expect(story["shop"]?.nextOrderMilliseconds(at: now) == 70 * Self.day)
    story.apply(try #require(story["shop"]?.advice(toRenewIn: 0...1, at: now)))
    #expect(story["shop"]?.nextOrderMilliseconds(at: now) == now + 3_600_000)
  }

  @Test(
    "years of failed validations stay within Let's Encrypt's limits", arguments: [1, 3, 4, 5, 7, Int.max])
  func issuerLimits(arrival: Int) {
    var story = Story()
    story.deploy()
    let times = story.fail(until: 1_000 * Self.day, arrivingAfter: arrival)
    // The second limit is 1,152.
    for (burst, refill) in [(5, 720_000), (600, Self.day)] as [(Int64, Int64)] {
      var refilledAt: Int64 = 0
      let excess = times.first { time in
        refilledAt = max(refilledAt, time) + refill
        return refilledAt - time > burst * refill
      }
      #expect(excess == nil)
    }
    let early = times.filter { (3_600_000..<3 * Self.day / 2).contains($0) }
    #expect(zip(early.dropFirst(), early).map(-).max() == 900_000)
  }

  @Test("an arrival brings two orders forward however long the name was away, but not before Retry-After")
  func arrival() {
    var story = Story()
    story.deploy()
    #expect(story.apply(.arrive) == .unchanged)
    _ = story.fail(until: 100 * Self.day)
    for delay in [0, 180_000, 3 * Self.day / 2] {
      story.apply(.arrive)
      #expect(story["shop"]?.nextOrderMilliseconds(at: story.time) == story.time + delay)
      story.order(failing: "a")
    }
    story.order()
    story.order(failing: "a") { $0.retryAfterMilliseconds = 60_000 }
    #expect(story["shop"]?.awaitedChallenge?.domains == ["a.shop.test"])
    #expect(story.apply(.arrive) == .accepted)
    #expect(story["shop"]?.nextOrderMilliseconds(at: story.time) == story.time + 60_000)
  }

  @Test("many waiting hosts share the account's orders")
  func manyHosts() {
    var story = Story()
    story.deploy()
    story.order(failing: "a")
    #expect(story.replica.state.certificates.failingValidations == 1)
    #expect([12, 100].map { story["shop"]?.nextOrderMilliseconds(at: 0, among: $0) } == [30_000, 7_200_000])
  }

  @Test(
    "with one of two addresses down, a renewal has 500 attempts, and keeps reachable domains to the last days"
  )
  func addressDown() {
    var story = issued()
    #expect(story.fail(until: 90 * Self.day, arrivingAfter: 1).count > 500)
    story = issued()
    story.time = 70 * Self.day
    story.order(failing: "a")
    story.apply(.arrive)
    #expect((1...3).map { _ in story.order(failing: "a") } == ["abc", "abc", "abc"])
    story.time = 87 * Self.day
    #expect(story.order(failing: "a") == "bc")
  }
}
