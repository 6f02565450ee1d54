extension Incident {
  /// Whether the incident is a fault. False for requests and for incidents that end a fault.
  public var isFault: Bool {
    switch self {
    case .healLink, .heal, .start, .resume, .thaw, .snapshot, .recover, .restore, .operate: false
    case .disk(_, .release), .disk(_, .free): false
    case .docker(_, .up), .docker(_, .healthy), .image(_, .healthy): false
    case .postgres(_, .thaw), .postgres(_, .healthy), .varnish(_, .reachable), .varnish(_, .healthy): false
    case .haproxy(_, .up), .haproxy(_, .healthy), .clients(_, .healthy), .firewall(_, .healthy): false
    case .internet(_, .up), .file(_, .present), .repository(.up), .mount(_, .healthy): false
    case .clockDrift(_, let drift): drift != 0
    default: true
    }
  }

  var isRequest: Bool { if case .operate = self { true } else { false } }

  /// The machines on which the incident breaks off work: that of a manager, a link, an engine or a server.
  var disrupted: [Target] {
    switch self {
    case .cut, .isolate, .kill, .stop, .pause, .freeze, .reboot, .powerOff, .revert, .disk(_, .stall),
      .disk(_, .tearTail), .disk(_, .loseUnsynced), .docker(_, .down), .postgres(_, .crash):
      victims
    default: []
    }
  }

  /// The machines that the incident acts on; for a link, those at each end.
  var victims: [Target] {
    switch self {
    case .cut(let from, let to, _), .link(let from, let to, _, _), .clog(let from, let to, _, _),
      .flap(let from, let to, _, _), .healLink(let from, let to):
      [from, to]
    case .isolate(let target), .heal(let target), .kill(let target), .stop(let target), .start(let target),
      .pause(let target), .resume(let target), .freeze(let target), .thaw(let target), .powerOff(let target),
      .shutDown(let target), .wipe(let target), .snapshot(let target), .recover(let target),
      .restore(let target),
      .internet(let target, _), .reboot(let target, _), .revert(let target, _), .install(let target, _),
      .disk(let target, _), .diskLatency(let target, _), .clockJump(let target, _),
      .clockDrift(let target, _), .wallClock(let target, _), .docker(let target, _),
      .container(let target, _), .spike(let target, _), .postgres(let target, _), .varnish(let target, _),
      .haproxy(let target, _), .firewall(let target, _), .file(let target, _), .clients(let target, _),
      .mount(let target, _):
      [target]
    case .image, .repository, .operate: []
    }
  }

  /// The incident without its target, such as `cut` or `disk stall`.
  public var kind: String {
    switch self {
    case .install(_, let program): "install \(program.rawValue)"
    case .revert(_, let scope): "revert \(scope.rawValue)"
    case .disk(_, let fault): "disk \(fault.rawValue)"
    case .diskLatency: "disk latency"
    case .docker(_, .slowStart): "docker slow-start"
    case .docker(_, .slow): "docker slow"
    case .docker(_, let fault): "docker \(fault.text)"
    case .container(_, let fault): "container \(fault.rawValue)"
    case .image(_, let nature): "image \(nature.rawValue)"
    case .postgres(_, let fault): "postgres \(fault.rawValue)"
    case .varnish(_, let fault): "varnish \(fault.rawValue)"
    case .haproxy(_, let fault): "haproxy \(fault.rawValue)"
    case .firewall(_, let fault): "firewall \(fault.rawValue)"
    case .clients(_, let fault): "clients \(fault.rawValue)"
    case .internet(_, let fault): "internet \(fault.rawValue)"
    case .file(_, let fault): "file \(fault.rawValue)"
    case .mount(_, let fault): "mount \(fault.rawValue)"
    case .repository: text
    case .operate(.evacuate, _): "drain move-volumes"
    case .operate(.purgeBy, _): "purge by"
    case .operate(.database, _), .operate(.volume, _), .operate(.stack, _), .operate(.network, _),
      .operate(.cluster, _), .operate(.cancel, _), .operate(.route, _), .operate(.exports, _),
      .operate(.shared, _):
      text.split(separator: " ").prefix(2).joined(separator: " ")
    case .clockJump: "clock jump"
    case .clockDrift: "clock drift"
    case .wallClock: "clock wall"
    default: String(text.prefix { $0 != " " })
    }
  }
}
