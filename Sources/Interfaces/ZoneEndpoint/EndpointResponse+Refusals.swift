import NIOHTTP1

extension EndpointResponse {
  /// A proxy forwards anyone's requests from an allowed address, so the whole internet could purge through
  /// it. Its headers cannot identify the client, because anyone can forge them.
  static func cameThroughProxy(_ header: String) -> EndpointResponse {
    .text(
      .forbidden,
      "this came through a proxy or a browser (\(header)), so anyone may have sent it; send purges directly to the zone endpoint"
    )
  }

  /// The response to a method such as `BAN` or `PURGEKEYS`, which only a site's own VCL gives a meaning.
  static func unknownMethod(isPurger: Bool) -> EndpointResponse {
    let bans =
      isPurger
      ? "send them with it" : "list them in purge.headers; for a ban, POST /v1/purge with \"bans\""
    return .text(
      .methodNotAllowed,
      "send PURGE in place of this method, with tags in the header xkey-purge; if your VCL reads other headers, \(bans)",
      headers: [("allow", "PURGE")])
  }

  static func tooManyQueries(_ limit: Int) -> EndpointResponse {
    .text(
      .tooManyRequests,
      "this connection has \(limit) requests pending; read their responses before sending more",
      headers: [("retry-after", "1")])
  }

  static func addressTooLong(_ configuration: ZoneEndpointServer.Configuration)
    -> EndpointResponse
  {
    .text(.uriTooLong, "a URL may have at most \(configuration.maximumTargetBytes) bytes")
  }
}

extension PurgeTarget.Refusal {
  var response: EndpointResponse {
    switch self {
    case .notAnAddress:
      .text(.badRequest, "PURGE takes a path that begins with / or an absolute http:// URL")
    case .undecodable:
      .text(.badRequest, "the URL, host or tags are not valid UTF-8; percent-encode them")
    case .unfit(let diagnostic):
      .text(.badRequest, diagnostic)
    }
  }
}
