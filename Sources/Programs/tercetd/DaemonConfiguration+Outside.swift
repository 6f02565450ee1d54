import Foundation
import NodeNetwork

extension OutsideProbe.Configuration {
  private static let mostTargets = 8

  /// Reads the section `outside`.
  init(_ section: Section) {
    section.expect(["targets", "intervalMilliseconds", "timeoutMilliseconds"])
    let texts = section.texts("targets")
    if !(1...Self.mostTargets).contains(texts.count) {
      section.report(
        "targets",
        "outside.targets needs 1 to \(Self.mostTargets) entries; remove the section to turn the probe off")
    }
    let targets = texts.enumerated().compactMap { place, text in
      let target = OutsideProbe.Target(text)
      if target == nil {
        section.report(
          "targets",
          "outside.targets[\(place)] must be HOST:PORT, or an http:// or https:// URL without a login")
      }
      return target
    }
    self.init(
      targets: targets,
      intervalMilliseconds: section.integer("intervalMilliseconds", in: 100...60_000, default: 1_000),
      timeoutMilliseconds: section.integer("timeoutMilliseconds", in: 100...60_000, default: 2_000))
  }
}

extension OutsideProbe.Target {
  fileprivate init?(_ text: String) {
    let isURL = text.contains("://")
    guard let url = URLComponents(string: isURL ? text : "tcp://\(text)", encodingInvalidCharacters: false),
      let host = url.host, !host.isEmpty, url.user == nil, (1...65_535).contains(url.port ?? 1)
    else { return nil }
    if isURL {
      guard ["http", "https"].contains(url.scheme) else { return nil }
      self = .http(url: text, host: host)
    } else {
      guard let port = url.port, url.path.isEmpty, url.query == nil, url.fragment == nil else { return nil }
      self = .tcp(host: host.filter { $0 != "[" && $0 != "]" }, port: port)
    }
  }
}
