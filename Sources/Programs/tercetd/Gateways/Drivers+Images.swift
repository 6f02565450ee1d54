import APIClient
import APIDocuments
import Cluster
import DockerEngine
import ManagerRuntime

extension Drivers {
  /// Lets the Docker driver copy images through the other nodes' operator API.
  func connectImages(by nodes: NodeConnections) {
    guard let engine = containers else { return }
    engine.connect { image, sender in
      let (client, endpoint) = try await nodes.connect(to: sender)
      let offer = try await client.offer(ofImage: image.key, at: endpoint)
      let original = ImageOriginal(
        identity: offer.identity, fingerprint: offer.fingerprint, isTagged: offer.isTagged)
      try await client.export(image: image.key, at: endpoint) {
        try await engine.loadCopy($0, of: original, for: image)
      }
    }
  }
}
