package import Cluster

/// `GET /v1/settings`. Property names are the JSON keys.
public struct SettingsStatus: Hashable, Codable, Sendable {
  /// Such as `5s` or `600ms`.
  public var tolerance: String
  /// The former, longer tolerance, until the guards of all primaries and ingress holders have the new one.
  public var toleranceInForce: String

  package init(_ settings: ClusterSettings) {
    (tolerance, toleranceInForce) = ("\(settings.tolerance)", "\(settings.toleranceInForce)")
  }
}
