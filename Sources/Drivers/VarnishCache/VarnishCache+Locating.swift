import Cluster
import NIOCore

/// A ban finds a page by its address after the site's `vcl_recv`. So where addresses are banned, `tercet.vcl` is asked for
/// that address first, at one of Varnish's HTTP ports.
extension VarnishCache {
  /// The bans for the addresses that the site's rules rewrite. There are none with an earlier `tercet.vcl`.
  func bansOfRewritten(_ work: Work) async throws(VarnishError) -> [Ban] {
    guard !work.exact.isEmpty || !work.paths.isEmpty else { return [] }
    guard let endpoint = try await locator() else {
      // To wait for the HTTP port would hold up the bans of the written addresses too.
      if !rules.isLocatorKnown {
        rules.findings.note(
          "its HTTP port did not answer during a purge, so pages whose URL the VCL rewrites may stay; purge them again"
        )
      }
      return []
    }
    for host in Set(work.exact.map(\.host)) { admit(host: host) }
    let anywhere = sites.flatMap { site in work.paths.map { PurgeRequest(host: site, path: $0) } }
    let paths = try await locate(anywhere.flatMap(visitors), at: endpoint)
      .filter { !$0.path.hasBytes(of: $1.path) }.map { PurgeRequest(host: "", path: $0.found.path) }
    return try await bans(ofRewritten: work.exact.flatMap(visitors), at: endpoint)
      + Ban.addresses(paths.withoutRepeats.map(\.path), host: nil)
  }

  /// The visitors for whom the site's rules may rewrite an address in different ways.
  private func visitors(of address: PurgeRequest) -> [PurgeRequest] {
    Self.visitors(
      of: address, effort: rules.verdicts[address.host.lowercased()] == .quick ? .quick : .thorough)
  }

  private static func visitors(of address: PurgeRequest, effort: PurgeProof.Effort) -> [PurgeRequest] {
    effort == .quick ? [address.by("https")] : PurgeRequest.schemes.map(address.by)
  }

  private func bans(
    ofRewritten visits: [PurgeRequest], at endpoint: Endpoint
  ) async throws(VarnishError) -> [Ban] {
    let located = try await locate(visits, at: endpoint)
    return Self.bans(
      of: located.filter { PurgeRequest(host: $0.host, path: $0.path) != $1 }.map(\.found).withoutRepeats)
  }

  private static func bans(of addresses: [PurgeRequest]) -> [Ban] {
    var work = Work([])
    work.exact = addresses
    work.banAddresses()
    return work.bans
  }

  /// Proves for each site that these bans remove a visitor's page. Test pages are allowed only meanwhile.
  func proveBans(at endpoint: Endpoint) async throws(VarnishError) {
    // The observations wait for this, so many sites take turns.
    let hosts = unprovedHosts.prefix(20)
    guard !hosts.isEmpty else { return }
    let identity = rules.identity
    var verdicts: [String: PurgeProof.Verdict] = [:]
    do throws(VarnishError) {
      let isAllowed = try await send([.allowTestPages(true)])[0].isSuccess
      for host in hosts {
        verdicts[host] = isAllowed ? try await verdictOnBans(for: host, at: endpoint) : .literalOnly
      }
    } catch {
      _ = try? await send([.allowTestPages(false)])
      throw error
    }
    // If this fails, the proof is repeated, and so is this command.
    _ = try await send([.allowTestPages(false)])
    if rules.identity == identity { rules.verdicts.merge(verdicts) { $1 } }
  }

  private func verdictOnBans(
    for host: String, at endpoint: Endpoint
  ) async throws(VarnishError) -> PurgeProof.Verdict {
    let proof = PurgeProof(host: host, isAtPurgeAddress: false)
    return try await proof.verdict { visits throws(VarnishError) in
      try await ask(visits, at: endpoint).map(\.status)
    } purge: { pages, effort throws(VarnishError) in
      try await ban(testPages: pages, of: proof, effort: effort)
      return true
    }
  }

  /// Bans test pages as `carryOut` bans real ones.
  func ban(testPages pages: [PurgeRequest], of proof: PurgeProof, effort: PurgeProof.Effort)
    async throws(VarnishError)
  {
    var all = Self.bans(of: pages)
    if let endpoint = try await locator() {
      all += try await bans(
        ofRewritten: pages.flatMap { Self.visitors(of: $0, effort: effort) }, at: endpoint)
    }
    try await send(bans: all.map(proof.restricting))
  }

  /// The first of Varnish's HTTP addresses that locates pages. That there is none is known only once all have answered.
  func locator() async throws(VarnishError) -> Endpoint? {
    if rules.isLocatorKnown { return rules.locator }
    guard rules.isProofDue else { return nil }
    let identity = rules.identity
    var found: Endpoint?
    var failure: VarnishError?
    // One on a container's loopback is out of reach, and a PROXY one does not answer.
    for endpoint in try await listeners() where found == nil {
      do throws(VarnishError) {
        let probe = PurgeRequest(host: sites[0], path: "/.tercet/probe").by("https")
        let located = try await locate([probe], at: endpoint)
        if !located.isEmpty { found = endpoint }
      } catch {
        failure = error
      }
    }
    guard rules.identity == identity, !rules.isLocatorKnown else { return found ?? rules.locator }
    if found == nil, let failure {
      rules.noteFailure(failure)
    } else {
      rules.locator = found
      rules.isLocatorKnown = true
      rules.failure = nil
    }
    return found
  }

  /// Varnish's HTTP addresses, beginning with the one for purges.
  private func listeners() async throws(VarnishError) -> [Endpoint] {
    // Each line has a listener's name, address and port.
    let ports = try await send([.listeners])[0].text.split(separator: "\n").compactMap { line in
      line.split(separator: " ").last.flatMap { Int($0) }
    }
    let others = ports.filter { $0 > 0 }.map { Endpoint(host: configuration.commandLine.host, port: $0) }
    return (configuration.purges.map { [$0] } ?? []) + others
  }

  /// Leaves out an address that Varnish cannot parse, under which nothing is cached.
  private func locate(
    _ addresses: [PurgeRequest], at endpoint: Endpoint
  ) async throws(VarnishError) -> [(asked: PurgeRequest, found: PurgeRequest)] {
    let answers = try await ask(addresses.map { $0.as(.locate).head }, at: endpoint)
    return zip(addresses, answers).compactMap { asked, answer in answer.address.map { (asked, $0) } }
  }

  private func ask(
    _ requests: [PurgeText], at endpoint: Endpoint
  ) async throws(VarnishError) -> [LocationDecoder.Answer] {
    var answers: [LocationDecoder.Answer] = []
    while answers.count < requests.count {
      let line = try await Line<PurgeText, LocationDecoder.Answer>.open(
        to: endpoint, on: connector.group, decoder: LocationDecoder(),
        connectTimeoutMilliseconds: configuration.connectTimeoutMilliseconds,
        replyTimeoutMilliseconds: configuration.replyTimeoutMilliseconds)
      do throws(VarnishError) {
        answers += try await line.sendForNow(Array(requests[answers.count...]))
      } catch .connectionLost {
        // Varnish closes the connection on an oversized request without answering.
        answers.append(LocationDecoder.Answer(status: PurgeReplyDecoder.notFromVarnish))
      }
      await line.close()
    }
    return answers
  }
}

/// Decodes the status of each response, and the address in that to a `locate` request.
private struct LocationDecoder: NIOSingleStepByteToMessageDecoder {
  struct Answer: Sendable {
    var status: Int
    var address: PurgeRequest?
  }

  private var replies = PurgeReplyDecoder()

  init() { replies.keptHeader = "x-tercet-located:" }

  mutating func decode(buffer: inout ByteBuffer) throws -> Answer? {
    guard let status = try replies.decode(buffer: &buffer) else { return nil }
    let words = (replies.keptValue ?? "").split(separator: " ").map(String.init)
    guard words.count == 2, isPrintable(words[0]), isAddress(words[1]) else { return Answer(status: status) }
    return Answer(status: status, address: PurgeRequest(host: words[0], path: words[1]))
  }

  mutating func decodeLast(buffer: inout ByteBuffer, seenEOF: Bool) throws -> Answer? {
    try decode(buffer: &buffer)
  }
}
