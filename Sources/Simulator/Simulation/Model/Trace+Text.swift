import Cluster
import Manager
import Timing

extension Trace.Line {
  /// The entry as one line: the time in seconds, the machine, what happened.
  public func text(names: [String]) -> String {
    let milliseconds = time.nanoseconds / 1_000_000
    let fraction = String(1_000 + milliseconds % 1_000).dropFirst()
    let stamp = "\(milliseconds / 1_000).\(fraction)"
    let padding = String(repeating: " ", count: max(0, 9 - stamp.count))
    return "\(padding)\(stamp)  \(machine.map { names[$0] } ?? "--")  \(kind.text)"
  }
}

extension Trace.Kind {
  /// The event in words.
  public var text: String {
    switch self {
    case .started: "the manager starts"
    case .ended: "the manager has ended"
    case .leads(let term): "leads term \(term)"
    case .halted(let reason): "the manager halts: \(reason)"
    case .said(let note): note
    case .asked(let summary): "asked: \(summary)"
    case .acts(let action): "begins: \(action.words)"
    case .acted(let action, .done): "done: \(action.words)"
    case .acted(let action, .replaced(let reason)): "in another way: \(action.words): \(reason.encoded)"
    case .acted(let action, .lacksImage): "no image: \(action.words)"
    case .acted(let action, .partial(let reason)): "in part: \(action.words): \(reason.encoded)"
    case .acted(let action, .failed(let reason)): "failed: \(action.words): \(reason.encoded)"
    case .acted(let action, .refused(let reason)): "refused: \(action.words): \(reason.encoded)"
    case .befell(let incident): "\(incident.isFault ? "FAULT" : "step"): \(incident.text)"
    case .applied(let index): "has applied \(index)"
    case .learned(let record):
      "entry \(record.index), \(record.origin): \(record.summary)\(record.outcome.words)"
    case .cut(let other): "nothing arrives any more at machine \(other + 1)"
    case .mended(let other): "messages arrive again at machine \(other + 1)"
    case .paused: "is frozen"
    case .resumed: "resumes"
    case .violation(let text): "BROKEN: \(text)"
    }
  }
}

extension Outcome {
  fileprivate var words: String {
    switch self {
    case .accepted: ""
    case .unchanged: " (unchanged)"
    case .refused(let reason): " (refused: \(reason))"
    }
  }
}

extension Action {
  /// The log's text, unless a trace needs other details.
  fileprivate var words: String {
    switch self {
    case .runTask(let launch): "run \(launch.task.containerName) (\(launch.template.image))"
    case .network: "configure the cluster network"
    case .ingress(let plan): "ingress: \(plan.entries.map { ($0.role, $0.generation, $0.mayTake) })"
    case .volumes(let plan): "volumes: steps \(plan.steps.map(\.id))"
    case .backups(let plan): "backups: runs \(plan.work.map(\.token)), restored data \(plan.seeds)"
    case .database(let action):
      "database \(action.specification.name) at epoch \(action.epoch): \(action.step.words)"
    case .validateParameters(let specification, _): "validate the parameters of \(specification.name)"
    case .cache(let action): action.step.words
    case .balance(let balancing):
      "balance over \(balancing.frontends.reduce(0) { $0 + $1.servers.count }) servers"
    default: summary
    }
  }
}

extension CacheAction.Step {
  fileprivate var words: String {
    switch self {
    case .purge(let purges, let through): "purge \(purges.count) pages through \(through)"
    case .flush(let through): "flush the cache through \(through)"
    }
  }
}

extension DatabaseAction.Step {
  fileprivate var words: String {
    switch self {
    case .initialize: "initialize"
    case .startPrimary(let standby): "start as primary, synchronous to \(standby ?? "nobody")"
    case .clone(let upstream): "clone from \(upstream.address)"
    case .follow(let upstream): "follow \(upstream.address) as \(upstream.standbyName)"
    case .admit(let standby): "admit \(standby ?? "no standby")"
    case .configure: "configure"
    case .synchronize(let standby): "commits wait for \(standby ?? "nobody")"
    case .stop: "stop"
    case .promote: "promote"
    case .maintain(let step): "\(step) it"
    case .retire: "set aside"
    }
  }
}
