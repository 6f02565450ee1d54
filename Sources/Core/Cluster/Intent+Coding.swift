import Timing
public import WireFormat

extension Proposal: WireRecord {
  public static let blank = Self(request: nil, origin: "", wallClockMilliseconds: 0, intent: .blank)

  public mutating func describe(to coder: inout WireCoder) {
    // The version rises when an old program could misread a command that it does not refuse for an unknown
    // field or kind.
    coder.version(1, of: "a proposal")
    coder.field(2, &request)
    coder.field(3, &origin)
    coder.field(4, &wallClockMilliseconds)
    coder.field(5, &intent, required: "a proposal's intent")
    coder.field(6, &isShared)
  }
}

extension Intent: WireRecord {
  public static let blank = remove(stack: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "an intent") {
      $0.add(1, Self.deploy) { if case .deploy(let stack) = $0 { stack } else { nil } }
      $0.add(2, Self.remove) { if case .remove(let stack) = $0 { stack } else { nil } }
      $0.add(3, at: 1, 2, Self.scale) {
        if case .scale(let service, let count) = $0 { (service, count) } else { nil }
      }
      $0.add(4, Self.promote) { if case .promote(let database) = $0 { database } else { nil } }
      $0.add(5, { .purge($0.purges) }) { if case .purge(let purges) = $0 { PurgeList(purges) } else { nil } }
      $0.add(6, { .drain(node: $0) }) { if case .drain(let node, false) = $0 { node } else { nil } }
      $0.add(67, { .drain(node: $0, allowsDowntime: true) }) {
        if case .drain(let node, true) = $0 { node } else { nil }
      }
      $0.add(7, Self.activate) { if case .activate(let node) = $0 { node } else { nil } }
      $0.add(8, Self.register) { if case .register(let node) = $0 { node } else { nil } }
      $0.add(9, at: 1, 2, { $0.isEmpty ? nil : .health(node: $0, $1) }) {
        if case .health(let node, let health) = $0 { (node, health) } else { nil }
      }
      $0.add(10, at: 1, 2, Self.assign) {
        if case .assign(let remove, let add) = $0 { (remove, add) } else { nil }
      }
      $0.add(11, at: 1, 2, 3, Self.rollout) {
        if case .rollout(let service, let revision, let event) = $0 {
          (service, revision, event)
        } else {
          nil
        }
      }
      $0.add(12, Self.database) { if case .database(let step) = $0 { step } else { nil } }
      $0.add(13, at: 1, Self.cachePositions) {
        if case .cachePositions(let positions) = $0 { positions } else { nil }
      }
      $0.add(14, Self.managers) { if case .managers(let change) = $0 { change } else { nil } }
      $0.add(15, Self.managerStep) { if case .managerStep(let step) = $0 { step } else { nil } }
      $0.add(16, Self.recovery) { if case .recovery(let recovery) = $0 { recovery } else { nil } }
      $0.add(17, Self.raise) { if case .raise(let level) = $0 { level } else { nil } }
      $0.add(18, Self.forget) { if case .forget(let node) = $0 { node } else { nil } }
      $0.add(19, at: 1, Self.done) { if case .done(let tasks) = $0 { tasks } else { nil } }
      $0.add(20, at: 1, Self.failed) { if case .failed(let tasks) = $0 { tasks } else { nil } }
      $0.add(21, at: 1, 2, Self.takeOver) {
        if case .takeOver(let database, let node) = $0 { (database, node) } else { nil }
      }
      $0.add(22, Self.network) { if case .network(let change) = $0 { change } else { nil } }
      $0.add(23, at: 1, 2, Self.release) {
        if case .release(let service, let node) = $0 { (service, node) } else { nil }
      }
      $0.add(24, at: 1, 2, Self.databaseChange) {
        if case .databaseChange(let database, let change) = $0 { (database, change) } else { nil }
      }
      $0.add(25, at: 1, 2, { .slotData($0, formerNode: $1 == "" ? nil : $1) }) {
        if case .slotData(let task, let node) = $0 { (task, node ?? "") } else { nil }
      }
      $0.add(26, Self.flushCache) { if case .flushCache(let cache) = $0 { cache } else { nil } }
      $0.add(27, at: 1, Self.completeRollouts) {
        if case .completeRollouts(let revisions) = $0 { revisions } else { nil }
      }
      $0.add(28, at: 1, 2, Self.advanceJobs) {
        if case .advanceJobs(let names, let time) = $0 { (names, time) } else { nil }
      }
      $0.add(30, Self.secret) { if case .secret(let change) = $0 { change } else { nil } }
      $0.add(34, { .job($0.name, $0.change) }) {
        if case .job(let name, let change) = $0 { JobIntent(name: name, change: change) } else { nil }
      }
      $0.add(40, Self.rollBack) { if case .rollBack(let service) = $0 { service } else { nil } }
      $0.add(41, Self.restart) { if case .restart(let service) = $0 { service } else { nil } }
      $0.add(42, Self.label) { if case .label(let change) = $0 { change } else { nil } }
      $0.add(43, Self.rollBackStack) { if case .rollBackStack(let stack) = $0 { stack } else { nil } }
      $0.add(52, at: 1, 2, Self.backup) {
        if case .backup(let database, let change) = $0 { (database, change) } else { nil }
      }
      $0.add(64, Self.access) { if case .access(let change) = $0 { change } else { nil } }
      $0.add(65, { .shutdown(node: $0, isShuttingDown: true) }) {
        if case .shutdown(let node, true) = $0 { node } else { nil }
      }
      $0.add(66, { .shutdown(node: $0, isShuttingDown: false) }) {
        if case .shutdown(let node, false) = $0 { node } else { nil }
      }
      $0.add(105, { .ingress($0.stack, $0.change) }) {
        if case .ingress(let stack, let change) = $0 {
          IngressIntent(stack: stack, change: change)
        } else {
          nil
        }
      }
      $0.add(110, at: 1, 2, Self.certificate) {
        if case .certificate(let name, let change) = $0 { (name, change) } else { nil }
      }
      $0.add(111, at: 1, 2, Self.handOver) {
        if case .handOver(let service, let routes) = $0 { (service, routes) } else { nil }
      }
      $0.add(112, at: 1, Self.prepareCertificates) {
        if case .prepareCertificates(let keys) = $0 { keys } else { nil }
      }
      $0.add(120, Self.oneOff) { if case .oneOff(let change) = $0 { change } else { nil } }
      $0.add(130, Self.edit) { if case .edit(let edit) = $0 { edit } else { nil } }
      $0.add(135, Self.volume) { if case .volume(let change) = $0 { change } else { nil } }
      $0.add(139, Self.adoption) { if case .adoption(let change) = $0 { change } else { nil } }
      $0.add(175, at: 1, 2, Self.elapsed) {
        if case .elapsed(let key, let time) = $0 { (key, time) } else { nil }
      }
      $0.add(190, at: 1, 2, Self.endDeployment) {
        if case .endDeployment(let deployment, let stack) = $0 { (deployment, stack) } else { nil }
      }
      $0.add(200, Self.settings) { if case .settings(let change) = $0 { change } else { nil } }
      $0.add(210, Self.clusterBackup) { if case .clusterBackup(let change) = $0 { change } else { nil } }
    }
  }
}

extension FeatureLevel: WireRepresentable {}

extension Outcome: WireRecord {
  public static let blank = accepted

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "an outcome") {
      $0.add(1, .accepted)
      $0.add(2, .unchanged)
      $0.add(3, Self.refused(reason:)) { if case .refused(.text(let text)) = $0 { text } else { nil } }
      $0.add(4, { .refused(.coded($0)) }) { if case .refused(.coded(let code)) = $0 { code } else { nil } }
    }
  }
}

extension HistoryRecord: WireRecord {
  public static let blank = Self(
    index: 0, wallClockMilliseconds: 0, origin: "", summary: "", outcome: .accepted)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &index)
    coder.field(2, &wallClockMilliseconds)
    coder.field(3, &origin)
    coder.field(4, &summary)
    coder.field(5, &outcome, required: "a history record's outcome")
  }
}
