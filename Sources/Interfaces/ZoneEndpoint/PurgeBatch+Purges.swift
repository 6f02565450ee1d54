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
    for url in urls { purges += try self.purges(of: url, names: names, sites: sites) }
    purges += bans.map { .ban(expression: $0) }
    purges += keys.map { .key(name: $0, soft: false) } + softKeys.map { .key(name: $0, soft: true) }
    if let diagnostic = State.diagnostic(of: purges) { throw Refusal(description: diagnostic) }
    return purges
  }

  private func purges(of url: String, names: EndpointNames, sites: PurgeSites) throws(Refusal) -> [Purge] {
    let address: BrowserAddress
    do throws(BrowserAddress.Refusal) {
      address = try BrowserAddress(url, isLiteral: literal)
    } catch {
      let remedy = error.allowsLiteral ? #". If it is one URL, add "literal": true"# : ""
      throw Refusal(description: error.description + remedy)
    }
    var purges: [Purge] = []
    for spelling in address.spellings {
      do throws(PurgeTarget.Refusal) {
        let found = try PurgeTarget.purges(
          target: spelling.path, host: spelling.host, names: names, sites: sites)
        purges += found.filter { !purges.contains($0) }
      } catch .unfit(let diagnostic) {
        throw Refusal(description: diagnostic)
      } catch {
        throw Refusal(description: "'\(spelling.path.prefix(200))' is not a path that begins with /")
      }
    }
    return purges
  }
}
