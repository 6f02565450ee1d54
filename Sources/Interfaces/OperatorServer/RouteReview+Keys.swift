package import Cluster
package import Manager
import NIOSSL
package import ServerSupport

extension RouteReview {
  /// The review of a client's intent, for the operator API and the Swarm API.
  package init(of intent: Intent, origin: String, in view: ClusterView) {
    let proposal = Proposal(
      request: nil, origin: origin, wallClockMilliseconds: view.wallClockMilliseconds, intent: intent)
    self.init(of: proposal, in: view.state) { (try? Self.context(chain: $0, key: $1)) != nil }
  }

  private static func context(chain: String, key: String) throws -> NIOSSLContext {
    var configuration = TLSConfiguration.makeServerConfiguration(
      certificateChain: try NIOSSLCertificate.fromPEMBytes(Array(chain.utf8)).map { .certificate($0) },
      privateKey: .privateKey(try NIOSSLPrivateKey(bytes: Array(key.utf8), format: .pem)))
    // The default would read the system's roots from disk.
    configuration.trustRoots = .certificates([])
    return try NIOSSLContext(configuration: configuration)
  }
}
