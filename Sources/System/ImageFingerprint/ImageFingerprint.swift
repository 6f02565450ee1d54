// ImageFingerprint: recognises one build of an image, and finds its layers in an archive, on any Docker engine.

import Crypto
import Foundation
import Support

/// A hash of an image's layers, configuration and creation time, decoded from `docker image inspect`.
///
/// An ID cannot do this: the classic image store uses the digest of the configuration, and the containerd store
/// that of a manifest. Engines also differ in which empty fields they write, so only known fields are hashed.
package struct ImageFingerprint: Decodable, Sendable {
  /// Nil if the answer names no layers, as in the list of images.
  package let value: String?
  /// The digests of the uncompressed layers, lowest first.
  package let layers: [String]

  package init(from decoder: any Decoder) throws {
    guard var build = try? Build(from: decoder), !build.root.layers.isEmpty else {
      value = nil
      layers = []
      return
    }
    layers = build.root.layers
    // Before API 1.44 a missing time is Go's zero time.
    if build.created.hasPrefix("0001-") { build.created = "" }
    let encoder = JSONEncoder()
    encoder.outputFormatting = .sortedKeys
    value = Data(SHA256.hash(data: try encoder.encode(build))).base64EncodedString()
  }
}

private struct Build: Codable {
  @DefaultEmpty var created: String
  @DefaultEmpty var architecture: String
  var root: Root
  var configuration: Configuration

  enum CodingKeys: String, CodingKey {
    case created = "Created"
    case architecture = "Architecture"
    case root = "RootFS"
    case configuration = "Config"
  }

  struct Root: Codable {
    /// The digests of the uncompressed layers.
    @DefaultEmpty var layers: [String]

    enum CodingKeys: String, CodingKey { case layers = "Layers" }
  }

  struct Configuration: Codable {
    struct Empty: Codable {}

    @DefaultEmpty var user: String
    @DefaultEmpty var environment: [String]
    @DefaultEmpty var entrypoint: [String]
    @DefaultEmpty var command: [String]
    @DefaultEmpty var shell: [String]
    @DefaultEmpty var workingDirectory: String
    @DefaultEmpty var stopSignal: String
    @DefaultEmpty var labels: [String: String]
    @DefaultEmpty var ports: [String: Empty]
    @DefaultEmpty var volumes: [String: Empty]
    var healthcheck: Healthcheck?

    enum CodingKeys: String, CodingKey {
      case user = "User"
      case environment = "Env"
      case entrypoint = "Entrypoint"
      case command = "Cmd"
      case shell = "Shell"
      case workingDirectory = "WorkingDir"
      case stopSignal = "StopSignal"
      case labels = "Labels"
      case ports = "ExposedPorts"
      case volumes = "Volumes"
      case healthcheck = "Healthcheck"
    }
  }

  struct Healthcheck: Codable {
    @DefaultEmpty var test: [String]
    @DefaultEmpty var interval: Int64
    @DefaultEmpty var timeout: Int64
    @DefaultEmpty var startPeriod: Int64
    @DefaultEmpty var startInterval: Int64
    @DefaultEmpty var retries: Int64

    enum CodingKeys: String, CodingKey {
      case test = "Test"
      case interval = "Interval"
      case timeout = "Timeout"
      case startPeriod = "StartPeriod"
      case startInterval = "StartInterval"
      case retries = "Retries"
    }
  }
}
