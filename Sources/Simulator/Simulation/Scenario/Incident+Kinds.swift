extension Incident {
  /// False for requests and for incidents that end a fault.
  public var isFault: Bool {
    switch self {
    case .healLink, .heal, .start, .resume, .thaw, .snapshot, .recover, .restore, .operate: false
    case .disk(_, .release), .disk(_, .free): false
    case .docker(_, .up), .docker(_, .healthy), .image(_, .healthy): false
    case .postgres(_, .thaw), .postgres(_, .healthy), .varnish(_, .reachable), .varnish(_, .healthy): false
    case .haproxy(_, .up), .haproxy(_, .healthy), .clients(_, .healthy), .firewall(_, .healthy): false
    case .internet(_, .up), .file(_, .present), .repository(.up): false
    case .clockDrift(_, let drift): drift != 0
    default: true
    }
  }

  var isRequest: Bool { if case .operate = self { true } else { false } }

  /// The machines on which it breaks off work: that of a manager, a link, an engine or a server.
  var disrupted: [Target] {
    switch self {
    case .cut(let from, let to, _): [from, to]
    case .isolate(let target), .kill(let target), .stop(let target), .pause(let target), .freeze(let target),
      .reboot(let target, _),
      .powerOff(let target), .revert(let target, _), .disk(let target, .stall), .disk(let target, .tearTail),
      .disk(let target, .loseUnsynced), .docker(let target, .down), .postgres(let target, .crash):
      [target]
    default: []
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
    case .repository: text
    case .operate(.evacuate, _): "drain move-volumes"
    case .operate(.database, _), .operate(.volume, _), .operate(.stack, _), .operate(.network, _),
      .operate(.cluster, _), .operate(.cancel, _):
      text.split(separator: " ").prefix(2).joined(separator: " ")
    case .clockJump: "clock jump"
    case .clockDrift: "clock drift"
    case .wallClock: "clock wall"
    default: String(text.prefix { $0 != " " })
    }
  }
}
