import APIDocuments
import Cluster
import CoreMetrics
import Foundation
import Logging
import MonitoringLabels
import Support

/// Runs this node's uptime probes, and sends heartbeats while its manager leads.
actor Prober {
  private struct Key: Hashable {
    var name: ServiceName
    var check: UptimeCheck

    var service: String { name.description }
  }

  private struct Running {
    var task: Task<Void, Never>
    var result: NodeMonitoring.Probe?
    /// The last heartbeat; nil before the first.
    var heartbeat: (at: ContinuousClock.Instant, isUp: Bool)?
    var isPushing = false
  }

  private static let certificateInterval = Duration.seconds(600)

  private let sender: HTTPSender
  private let instruments: Instruments
  private let notice: RareNotice
  private lazy var heartbeats = instruments.destination("heartbeats")
  private var services = SortedMap<ServiceName, ServiceState>()
  private var access: Access?
  private var running: [Key: Running] = [:]

  init(sender: HTTPSender, instruments: Instruments, logger: Logger) {
    self.sender = sender
    self.instruments = instruments
    notice = RareNotice(logger)
  }

  var hasChecks: Bool { !running.isEmpty }

  var results: [NodeMonitoring.Probe] {
    running.values.compactMap(\.result).sorted { ($0.service, $0.name) < ($1.service, $1.name) }
  }

  /// Starts and stops probes as the services' labels say.
  func update(from state: State) {
    access = state.access
    guard state.services != services else { return }
    services = state.services
    let keys = services.flatMap { name, service in
      MonitoringLabels(service.specification.labels).checks.map { Key(name: name, check: $0) }
    }
    for key in running.keys where !keys.contains(key) { running.removeValue(forKey: key)?.task.cancel() }
    for key in keys where running[key] == nil {
      running[key] = Running(task: Task { await probe(key) })
    }
  }

  func stop() { for each in running.values { each.task.cancel() } }

  /// - Parameter label: the URL, unless it comes from a secret.
  private func isRestricted(_ key: Key, label: String?) -> Bool {
    access.map { LocalTargetRule.applies(toStack: key.name.stack, label: label, in: $0) } ?? true
  }

  private func probe(_ key: Key) async {
    let check = key.check
    var result = NodeMonitoring.Probe(service: key.service, name: check.name, url: check.displayURL)
    var certificateReadAt: ContinuousClock.Instant?
    var hasFailed = false
    let startedAt = ContinuousClock.now
    result.isNew = true
    while !Task.isCancelled {
      let began = ContinuousClock.now
      let isRestricted = isRestricted(key, label: check.url)
      let failure = await sender.probe(
        check.url, timeoutSeconds: check.timeoutSeconds, isRestricted: isRestricted)
      defer { hasFailed = failure != nil }
      // One failure may be a lost packet.
      if failure != nil, !hasFailed {
        await pause(for: .seconds(1))
        continue
      }
      result.isNew = result.isNew && failure != nil && .now - startedAt < .seconds(300)
      let hasChanged = (result.failure == nil) != (failure == nil)
      result.failure = failure
      result.latencyMilliseconds = failure == nil ? Int((.now - began) / .milliseconds(1)) : nil
      running[key]?.result = result
      if hasChanged || certificateReadAt.map({ .now - $0 > Self.certificateInterval }) ?? true {
        certificateReadAt = .now
        if let end = await HTTPSender.certificateExpiry(of: check.url, isRestricted: isRestricted) {
          result.certificateExpiresMilliseconds = end
        }
        running[key]?.result = result
      }
      await pause(for: max(.milliseconds(100), .seconds(check.intervalSeconds) - (.now - began)))
    }
  }

  /// Pushes each check's verdict once an interval, and at once when it changes. One that is late is not queued.
  func sendHeartbeats(for statuses: [UptimeStatus], secretsIn state: State) {
    for (key, each) in running where !each.isPushing && (key.check.pushURL ?? key.check.pushSecret) != nil {
      guard let status = statuses.first(where: { $0.service == key.service && $0.name == key.check.name })
      else { continue }
      let isUp = status.state != .down
      if let last = each.heartbeat, last.isUp == isUp, .now - last.at < .seconds(key.check.intervalSeconds) {
        continue
      }
      running[key]?.heartbeat = (.now, isUp)
      guard let url = Self.heartbeatURL(of: key.check, status, state) else {
        notice.tell(
          "uptime check \(key.check.name) of \(key.service): its push secret is missing or holds no URL")
        continue
      }
      running[key]?.isPushing = true
      Task { await push(url, for: key) }
    }
  }

  private func push(_ url: String, for key: Key) async {
    let isRestricted = isRestricted(key, label: key.check.pushURL)
    let delivery = await heartbeats.measure { [sender] in
      await sender.send(nil, to: url, isRestricted: isRestricted)
    }
    switch delivery.outcome {
    case .accepted: heartbeats.sent.increment()
    case .postponed(let reason), .rejected(let reason):
      heartbeats.dropped.increment()
      notice.tell("uptime check \(key.check.name) of \(key.service): its heartbeat failed: \(reason)")
    }
    running[key]?.isPushing = false
  }

  /// Uptime Kuma's `?status=up|down&msg=…&ping=…`, in place of the values that its push URLs come with.
  private static func heartbeatURL(of check: UptimeCheck, _ status: UptimeStatus, _ state: State) -> String? {
    let secret = check.pushSecret.flatMap { state.secrets[SecretID(.secret, $0)] }.flatMap {
      $0.content(of: $0.current)
    }
    let text =
      check.pushURL ?? secret.map { String(decoding: $0.bytes, as: UTF8.self).filter { !$0.isWhitespace } }
    guard let text, isHTTPURL(text), var url = URLComponents(string: text) else { return nil }
    let items = [
      URLQueryItem(name: "status", value: status.state == .down ? "down" : "up"),
      URLQueryItem(name: "msg", value: status.summary + (status.failure.map { ": \($0)" } ?? "")),
      URLQueryItem(
        name: "ping", value: status.zones.compactMap(\.latencyMilliseconds).max().map(String.init) ?? ""),
    ]
    url.queryItems = (url.queryItems ?? []).filter { own in !items.contains { $0.name == own.name } } + items
    return url.string
  }
}
