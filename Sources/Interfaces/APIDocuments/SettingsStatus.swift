package import Cluster

/// `GET /v1/settings`. Property names are the JSON keys.
public struct SettingsStatus: Hashable, Codable, Sendable {
  /// Such as `5s` or `600ms`.
  public var tolerance: String
  /// The former, longer tolerance, until the guards of all primaries and ingress holders have the new one.
  public var toleranceInForce: String
  /// The other settings that are set, by name. Secrets are masked, and only admins see a URL's host.
  public var values: [String: String] = [:]

  package init(_ settings: ClusterSettings, showsHosts: Bool) {
    tolerance = "\(settings.tolerance)"
    toleranceInForce = "\(settings.toleranceInForce)"
    for name in SettingName.allCases {
      values[name.rawValue] = settings[name].map { name.masked($0, showsHost: showsHosts) }
    }
  }

  package subscript(name: SettingName) -> String? { values[name.rawValue] }
}

/// A setting that one node uses, and where its value comes from. Property names are the JSON keys.
public struct NodeSetting: Hashable, Codable, Sendable {
  public enum Source: String, Codable, Sendable {
    /// The node's file has no value, or the same one as the cluster.
    case cluster
    /// Only the node's file has a value.
    case file
    /// The node's file has another value than the cluster.
    case override
  }

  public var name: String
  /// Masked if it is a secret.
  public var value: String
  public var source: Source

  package init(name: String, value: String, source: Source) {
    self.name = name
    self.value = value
    self.source = source
  }

  /// Nil if neither the file nor the cluster has a value.
  package init?(_ name: SettingName, file: String?, cluster: String?) {
    guard let value = file ?? cluster else { return nil }
    func items(_ text: String) -> Set<String> {
      guard name == .trustedProxies else { return [text] }
      return Set(SettingName.items(of: text).map { IPPrefix($0)?.description ?? $0 })
    }
    let isEqual = items(value) == items(cluster ?? name.defaultValue)
    self.init(
      name: name.rawValue, value: name.masked(value),
      source: isEqual ? .cluster : cluster == nil ? .file : .override)
  }
}

/// An item of the answer to `POST /v1/alerts/test`: one manager's attempt at one receiver. Property names are the JSON
/// keys.
public struct ReceiverTest: Hashable, Codable, Sendable {
  public var manager: String
  /// `webhook`, `sentry`, `mail` or `heartbeat`.
  public var receiver: String
  /// Missing if the receiver has accepted the message.
  public var failure: String?

  package init(manager: String, receiver: String, failure: String?) {
    self.manager = manager
    self.receiver = receiver
    self.failure = failure
  }
}
