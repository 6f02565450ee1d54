import Cluster
import Timing

extension Incident {
  /// The incident, as scenario files write it.
  public var text: String {
    switch self {
    case .cut(let from, let to, let direction): "cut \(direction.text(from, to))"
    case .isolate(let target): "isolate \(target.text)"
    case .healLink(let from, let to): "heal \(Direction.bothWays.text(from, to))"
    case .heal(let target): "heal \(target.text)"
    case .link(let from, let to, let direction, let quality):
      "link \(direction.text(from, to)) \(quality.text)"
    case .clog(let from, let to, let direction, let duration):
      "clog \(direction.text(from, to)) \(Quantity.text(duration))"
    case .flap(let from, let to, let every, let duration):
      "flap \(Direction.bothWays.text(from, to)) every \(Quantity.text(every)) for \(Quantity.text(duration))"
    case .internet(let target, let fault): "internet \(target.text) \(fault.rawValue)"
    case .kill(let target): "kill \(target.text)"
    case .stop(let target): "stop \(target.text)"
    case .start(let target): "start \(target.text)"
    case .pause(let target): "pause \(target.text)"
    case .resume(let target): "resume \(target.text)"
    case .freeze(let target): "freeze \(target.text)"
    case .thaw(let target): "thaw \(target.text)"
    case .reboot(let target, let down): "reboot \(target.text) down \(Quantity.text(down))"
    case .shutDown(let target): "shutdown \(target.text)"
    case .powerOff(let target): "poweroff \(target.text)"
    case .wipe(let target): "wipe \(target.text)"
    case .snapshot(let target): "snapshot \(target.text)"
    case .revert(let target, let scope): "revert \(target.text) \(scope.rawValue)"
    case .recover(let target): "recover \(target.text)"
    case .install(let target, let program): "install \(target.text) \(program.rawValue)"
    case .disk(let target, let fault): "disk \(target.text) \(fault.rawValue)"
    case .diskLatency(let target, let time): "disk \(target.text) latency \(Quantity.text(time))"
    case .clockJump(let target, let length): "clock \(target.text) jump \(Quantity.signed(length))"
    case .clockDrift(let target, let parts): "clock \(target.text) drift \(parts > 0 ? "+" : "")\(parts)ppm"
    case .wallClock(let target, let length): "clock \(target.text) wall \(Quantity.signed(length))"
    case .docker(let target, let fault): "docker \(target.text) \(fault.text)"
    case .container(let target, let fault): "container \(target.text) \(fault.rawValue)"
    case .spike(let target, let work): "spike \(target.text) \(Quantity.text(work))"
    case .image(let name, let nature): "image \(name) \(nature.rawValue)"
    case .postgres(let target, let fault): "postgres \(target.text) \(fault.rawValue)"
    case .varnish(let target, let fault): "varnish \(target.text) \(fault.rawValue)"
    case .haproxy(let target, let fault): "haproxy \(target.text) \(fault.rawValue)"
    case .firewall(let target, let fault): "firewall \(target.text) \(fault.rawValue)"
    case .file(let target, let fault): "file \(target.text) \(fault.rawValue)"
    case .mount(let target, let fault): "mount \(target.text) \(fault.rawValue)"
    case .repository(let fault): "repository \(fault.rawValue)"
    case .clients(let target, let fault): "clients \(target.text) \(fault.rawValue)"
    case .restore(let target): "restore \(target.text)"
    case .operate(let operation, let via): operation.text + (via.map { " via \($0.text)" } ?? "")
    }
  }
}

extension Direction {
  /// The link as text, such as `a->b`.
  func text(_ from: Target, _ to: Target) -> String { from.text + rawValue + to.text }
}

extension EngineFault {
  /// The fault, as scenario files write it.
  public var text: String {
    switch self {
    case .down: "down"
    case .up: "up"
    case .slow(let duration): "slow \(Quantity.text(duration))"
    case .slowStart(let duration): "slow-start \(Quantity.text(duration))"
    case .failing: "failing"
    case .halfDone: "half-done"
    case .answersTwice: "answers-twice"
    case .full: "full"
    case .prune: "prune"
    case .noLogin: "no-login"
    case .stalledPulls: "stalled-pulls"
    case .healthy: "healthy"
    }
  }
}

extension Operation {
  /// The operation, as scenario files write it.
  public var text: String {
    switch self {
    case .deploy(let image, let order, let pauses):
      "deploy image \(image) order \(order == .startFirst ? "start-first" : "stop-first")"
        + (pauses ? " on-failure pause" : "")
    case .scale(let count): "scale \(count)"
    case .redeploy(let replicas): "redeploy replicas \(replicas?.description ?? "none")"
    case .tolerance(let time): "tolerance \(Quantity.text(time))"
    case .rollBack: "rollback"
    case .rollBackStack: "rollback-stack"
    case .restart: "restart-service"
    case .promote: "promote"
    case .takeOver(let target): "take-over \(target.text)"
    case .purgeBy(let way, let path): "purge \(path) by \(way.rawValue)"
    case .purge(let path, let pages): "purge \(path)" + (pages.map { " pages \($0)" } ?? "")
    case .drain(let target): "drain \(target.text)"
    case .label(let target, let isExcluded): "label \(target.text) \(isExcluded ? "excluded" : "cleared")"
    case .activate(let target): "activate \(target.text)"
    case .forget(let target): "forget \(target.text)"
    case .evacuate(let target): "drain \(target.text) move-volumes"
    case .database(let operation, let name): Self.words("database", operation.rawValue, name)
    case .cluster(let request, let stack): Self.words("cluster", request.rawValue, stack)
    case .cancel(let kind): Self.words("operation", "cancel", kind)
    case .release: "release"
    case .volume(let operation, let subject, let node):
      Self.words("volume", operation.rawValue, subject, node.map { "on \($0.text)" })
    case .stack(let operation): "stack \(operation.text)"
    case .shared(let request): "shared \(request.rawValue)"
    case .exports(let request): "exports \(request.rawValue)"
    case .team(let request): request.text
    case .route(let request): "route \(request.rawValue)"
    case .network(let request): "network \(request.rawValue)"
    case .replace(let target): "replace \(target.text)"
    case .add(let target): "add \(target.text)"
    case .remove(let target): "remove \(target.text)"
    }
  }

  private static func words(_ words: String?...) -> String { words.compactMap(\.self).joined(separator: " ") }
}

extension LinkQuality {
  /// The quality, as scenario files write it: what differs from a local network, or its delay when nothing
  /// does.
  public var text: String {
    let usual = LinkQuality.usual
    var parts: [String] = []
    if (delay, jitter) != (usual.delay, usual.jitter) || self == usual {
      parts.append(
        "delay \(Quantity.text(delay))" + (jitter == .zero ? "" : "~\(Quantity.text(jitter))"))
    }
    if lost > 0 { parts.append("loss \(Quantity.percent(lost))") }
    if duplicated > 0 { parts.append("duplicate \(Quantity.percent(duplicated))") }
    if reordered > 0 { parts.append("reorder \(Quantity.percent(reordered))") }
    return parts.joined(separator: " ")
  }
}
