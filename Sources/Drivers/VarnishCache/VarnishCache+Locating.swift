import Cluster
import NIOCore

/// A Varnish in a container takes only bans, and a ban finds a page by its address after the site's `vcl_recv`. So
/// `tercet.vcl` is asked for that address first, at Varnish's ordinary HTTP port.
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
    var rewritten = Work([])
    rewritten.exact = try await locate(work.exact, at: endpoint).filter { $0 != $1 }.map(\.found)
    rewritten.banAddresses()
    let paths = try await locate(work.paths.map { PurgeRequest(host: sites[0], path: $0) }, at: endpoint)
      .filter { !$0.path.hasBytes(of: $1.path) }.map(\.found.path)
    return rewritten.bans + Ban.addresses(paths, host: nil)
  }

  /// The first of Varnish's HTTP addresses that locates pages. That there is none is known only once all have answered.
  func locator() async throws(VarnishError) -> Endpoint? {
    if rules.isLocatorKnown { return rules.locator }
    guard rules.isProofDue else { return nil }
    let identity = rules.identity
    var found: Endpoint?
    var failure: VarnishError?
    // Each line has a listener's name, address and port. One on loopback is out of reach, and a PROXY one does not answer.
    for line in try await send([.listeners])[0].text.split(separator: "\n") where found == nil {
      guard let port = line.split(separator: " ").last.flatMap({ Int($0) }), port > 0 else { continue }
      let endpoint = Endpoint(host: configuration.commandLine.host, port: port)
      do throws(VarnishError) {
        let located = try await locate([PurgeRequest(host: sites[0], path: "/.tercet/probe")], at: endpoint)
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

  /// Leaves out an address that Varnish cannot parse, under which nothing is cached.
  private func locate(
    _ addresses: [PurgeRequest], at endpoint: Endpoint
  ) async throws(VarnishError) -> [(asked: PurgeRequest, found: PurgeRequest)] {
    var answers: [LocationDecoder.Answer] = []
    while answers.count < addresses.count {
      let line = try await Line<PurgeText, LocationDecoder.Answer>.open(
        to: endpoint, on: connector.group, decoder: LocationDecoder(),
        connectTimeoutMilliseconds: configuration.connectTimeoutMilliseconds,
        replyTimeoutMilliseconds: configuration.replyTimeoutMilliseconds)
      do throws(VarnishError) {
        answers += try await line.sendForNow(
          addresses[answers.count...].map { $0.as(.locate).by("https").head })
      } catch .connectionLost {
        // Varnish closes the connection on an oversized request without answering.
        answers.append(LocationDecoder.Answer(address: nil))
      }
      await line.close()
    }
    return zip(addresses, answers).compactMap { asked, answer in answer.address.map { (asked, $0) } }
  }
}

/// Decodes the address in each response to a `locate` request.
private struct LocationDecoder: NIOSingleStepByteToMessageDecoder {
  struct Answer: Sendable {
    var address: PurgeRequest?
  }

  private var replies = PurgeReplyDecoder()

  init() { replies.keptHeader = "x-tercet-located:" }

  mutating func decode(buffer: inout ByteBuffer) throws -> Answer? {
    guard try replies.decode(buffer: &buffer) != nil else { return nil }
    let words = (replies.keptValue ?? "").split(separator: " ").map(String.init)
    guard words.count == 2, isPrintable(words[0]), isAddress(words[1]) else { return Answer(address: nil) }
    return Answer(address: PurgeRequest(host: words[0], path: words[1]))
  }

  mutating func decodeLast(buffer: inout ByteBuffer, seenEOF: Bool) throws -> Answer? {
    try decode(buffer: &buffer)
  }
}
