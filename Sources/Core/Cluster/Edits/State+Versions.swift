import Raft

// An object's version changes with everything that an edit can overwrite, and not with the progress of tasks.

// MARK: Reading

extension State {
  /// The object's record, or nil for an object that has not changed since `FeatureLevel.recordsObjects`, and
  /// on a worker.
  public func record(of object: ObjectName) -> ObjectRecord? { objectRecords[object.key] }

  public func version(ofService name: ServiceName) -> UInt64? {
    services[name].map { version(of: .service(name), first: $0.revision) }
  }

  public func version(ofSecret id: SecretID) -> UInt64? {
    secrets[id]?.current == nil ? nil : version(of: .secret(id))
  }

  public func version(ofNode name: String) -> UInt64? { nodes.has(name) ? version(of: .node(name)) : nil }

  private func version(of object: ObjectName, first: UInt64 = 1) -> UInt64 {
    featureLevel >= .recordsObjects ? record(of: object)?.version ?? first : releasedVersion(of: object)
  }
}

// MARK: Recording

typealias ObjectRecordMap = SortedMap<String, ObjectRecord>

/// The objects at one index.
struct Objects {
  let index: Index
  let services: ServiceMap
  let secrets: SecretMap
  let nodes: NodeMap
  let createdNetworks: [String]
}

extension ObjectRecordMap {
  /// Keeps the records in step with the objects, whichever intent changed those.
  mutating func record(_ objects: Objects, since old: Objects, _ proposal: Proposal, _ outcome: Outcome) {
    let services = objects.services
    let secrets = objects.secrets
    let nodes = objects.nodes
    let write = Write(proposal.intent, outcome)
    let entry = (objects.index, proposal.wallClockMilliseconds)
    let written = write?.object
    let document = write?.document
    if written != nil || services != old.services { record(services, since: old.services, write, at: entry) }
    if written != nil || secrets != old.secrets {
      for id in old.secrets.keys where secrets[id]?.current == nil { forget(.secret(id)) }
      for (id, new) in secrets where new.current != nil {
        let known = old.secrets[id]?.current
        let isWritten = written == .secret(id)
        guard isWritten || known != new.current else { continue }
        touch(.secret(id), isNew: known == nil, at: entry) { $0.document = isWritten ? document : nil }
      }
    }
    if nodes != old.nodes {
      for name in old.nodes.keys where !nodes.has(name) { forget(.node(name)) }
      for (name, new) in nodes {
        let known = old.nodes[name]
        guard known?.availability != new.availability || known?.labels != new.labels else { continue }
        touch(.node(name), isNew: known == nil, at: entry) { _ in }
      }
    }
    guard case .network(let name)? = written, outcome == .accepted else { return }
    guard objects.createdNetworks.contains(name) else { return forget(.network(name)) }
    touch(.network(name), isNew: true, at: entry) { $0.document = document }
  }

  private mutating func record(
    _ services: ServiceMap, since old: ServiceMap, _ write: Write?, at entry: (index: Index, time: Int64)
  ) {
    if old.keys != services.keys {
      for name in old.keys where !services.has(name) { forget(.service(name)) }
    }
    var candidates = services.changes(since: old)
    // A write counts even if it has left its service as it was.
    if case .service(let name)? = write?.object, let service = services[name], service == old[name] {
      candidates.append((name, service, service))
    }
    for (name, new, former) in candidates {
      let known = former?.specification
      let isWritten = write?.object == .service(name)
      let isChanged = !new.specification.isDeclared(like: known)
      guard isWritten || isChanged || former?.revision != new.revision else { continue }
      touch(.service(name), isNew: known == nil, at: entry) {
        let earlier = $0
        let isOfDeploy = write?.deployingStack == name.stack
        if isWritten {
          $0.previous = known
          $0.previousDocument = $0.document
          $0.document = write?.document
        } else if let known, isChanged {
          $0.follow(from: known, to: new)
        }
        if earlier.awaitsWrite, isOfDeploy || isWritten && write?.isRollback == false {
          $0.previous = earlier.previous
          $0.previousDocument = earlier.previousDocument
        }
        $0.awaitsWrite = isOfDeploy
      }
    }
  }

  private mutating func forget(_ object: ObjectName) { self[object.key] = nil }

  private mutating func touch(
    _ object: ObjectName, isNew: Bool, at entry: (index: Index, time: Int64),
    _ change: (inout ObjectRecord) -> Void
  ) {
    let key = object.key
    if !has(key) { self[key] = ObjectRecord(createdMilliseconds: isNew ? entry.time : 0) }
    update(key) { record in
      (record.version, record.updatedMilliseconds) = entry
      change(&record)
    }
  }
}

/// The parts of an edit that its object's record needs.
private struct Write {
  let object: ObjectName
  let document: ObjectRecord.Document?
  let isRollback: Bool
  /// The stack that `docker stack deploy` is deploying. No other client gives a secret a document.
  let deployingStack: String?

  /// Returns nil unless the intent is an edit that has written its object.
  init?(_ intent: Intent, _ outcome: Outcome) {
    guard case .edit(let edit) = intent, outcome == .accepted || edit.document != nil && !outcome.isRefused
    else { return nil }
    object = edit.object
    isRollback = edit.isRollback
    document = edit.document.map { ObjectRecord.Document(text: $0) }
    deployingStack =
      if case .secret(_, let stack, _) = edit.change, edit.document != nil { stack } else { nil }
  }
}

extension ObjectRecord {
  /// Records a change of a service that no client of Docker's has written.
  fileprivate mutating func follow(from old: Service, to new: ServiceState) {
    let replaced = document
    if new.specification.isDeclared(like: previous) {
      document = previousDocument
    } else if let replaced {
      let basis = replaced.service ?? old
      document?.service = new.specification.isDeclared(like: basis) ? nil : basis
    }
    previous = old
    previousDocument = replaced
    // A client's rollback must not bring back the version that has just failed.
    if case .rollingBack(.failure)? = new.rollout?.phase,
      old.template != new.specification.template
    {
      previous = nil
      previousDocument = nil
    }
  }
}
