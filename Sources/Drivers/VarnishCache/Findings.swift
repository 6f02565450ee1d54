import Cluster

/// Signs that purges leave their pages in a cache. Each is reported for an hour after it was last seen.
struct Findings {
  private var recent: [(text: String, until: ContinuousClock.Instant)] = []

  private static let capacity = 5

  var texts: [String] { recent.filter { $0.until > .now }.map(\.text).sorted() }

  mutating func note(_ text: String) {
    recent = recent.filter { $0.text != text }.suffix(Self.capacity - 1) + [(text, .now + .seconds(3_600))]
  }

  mutating func noteRefusal(of request: PurgeRequest, status: Int) {
    note(
      "the VCL answers \(status) to a PURGE for \(request.host) with \(request.headerNames), so its pages may stay; "
        + "check the senders and headers that the VCL expects, and list a credential that it needs")
  }
}

extension PurgeRequest {
  var headerNames: String { Set(headers.map(\.name)).sorted().joined(separator: ", ") }
}
