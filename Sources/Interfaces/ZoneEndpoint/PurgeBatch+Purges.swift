import APIDocuments
import Cluster

extension PurgeBatch {
  /// The reason why a batch is refused.
  struct Refusal: Error, CustomStringConvertible {
    var description: String
  }

  /// The purges that the batch requests.
  func purges(names: EndpointNames, sites: PurgeSites) throws(Refusal) -> [Purge] {
    var purges: [Purge] = []
    for url in urls {
      do throws(PurgeTarget.Refusal) {
        purges += try PurgeTarget.purges(
          target: url.withoutFragment.asRequested, host: nil, names: names, sites: sites)
      } catch .unfit(let diagnostic) {
        throw Refusal(description: diagnostic)
      } catch {
        throw Refusal(
          description: "'\(url.prefix(200))' is neither http://HOST/PATH nor a path that begins with /")
      }
    }
    purges += bans.map { .ban(expression: $0) }
    purges += keys.map { .key(name: $0, soft: false) } + softKeys.map { .key(name: $0, soft: true) }
    if let diagnostic = State.diagnostic(of: purges) { throw Refusal(description: diagnostic) }
    return purges
  }
}
