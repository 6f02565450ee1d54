import Cluster
import DequeModule
import Raft

/// Checks that managers have equal states at equal indices.
///
/// The first state at an index is kept, and later ones are compared with it. Its long lists are kept as a digest.
struct EqualStatesRule: Sendable {
  private struct Summary: Equatable, Sendable {
    let stable: Indirect<State>
    let services: SortedMap<ServiceName, ServiceState>
    let caches: SortedMap<String, Cache>
    let purges: PurgeQueue
    let digest: UInt64
  }

  /// A manager's last compared state. Its next one shares most arrays and strings with it, which are equal at once.
  private struct Last: Sendable {
    var stable = SharedCopy<Indirect<State>>()
    var services = SharedCopy<SortedMap<ServiceName, ServiceState>>()
    var intents = ListDigest<HistoryRecord>()
    var purges = ListDigest<HistoryRecord>()
    var batches = ListDigest<PurgeQueue.Batch>()

    mutating func summary(of state: State) -> Summary {
      let digest = intents.digest(of: state.history.intents)
        .followed(by: purges.digest(of: state.history.purges))
        .followed(by: batches.digest(of: state.purges.batches))
        .followed(by: state.requests.digest)
      return Summary(
        stable: stable.copy(of: Indirect(wrappedValue: state.stableParts)),
        services: services.copy(of: state.services), caches: state.caches,
        purges: state.purges.withoutBatches, digest: digest)
    }
  }

  /// Looked up, never iterated.
  private var first: [Index: Summary] = [:]
  /// By machine.
  private var last: [Last]

  init(machines: Int) { last = Array(repeating: Last(), count: machines) }

  /// Returns false if a manager had another state at the same index.
  mutating func agrees(_ state: State, on machine: Int) -> Bool {
    let summary = last[machine].summary(of: state)
    guard let known = first[state.appliedIndex] else {
      first[state.appliedIndex] = summary
      return true
    }
    guard known == summary else { return false }
    last[machine].stable.share(known.stable)
    last[machine].services.share(known.services)
    return true
  }

  /// A new process shares nothing with the last one, so comparing their states would only take time.
  mutating func started(_ machine: Int) { last[machine] = Last() }

  /// Forgets the states after an index, whose entries are lost.
  mutating func forget(after index: Index) { first = first.filter { $0.key <= index } }
}

/// Replaces a manager's unchanged value by an equal one that other managers' summaries hold, so that comparing the
/// summaries takes constant time.
private struct SharedCopy<Value: Equatable & Sendable>: Sendable {
  /// Two equal values.
  private var last: (own: Value, shared: Value)?

  mutating func copy(of own: Value) -> Value {
    let shared = last.flatMap { $0.own == own ? $0.shared : nil } ?? own
    last = (own, shared)
    return shared
  }

  /// - Parameter value: equal to the last copy.
  mutating func share(_ value: Value) { last?.shared = value }
}

/// Digests successive versions of a list. It compares every element with the last version, and hashes only from the
/// first difference on, so any change is noticed, and a queue's usual ones are cheap.
private struct ListDigest<Element: Hashable & Sendable>: Sendable {
  private var elements: [Element] = []
  private var digests: [UInt64] = []

  mutating func digest(of list: Deque<Element>) -> UInt64 {
    if let dropped = list.first.flatMap(elements.firstIndex), dropped > 0 {
      elements.removeFirst(dropped)
      digests.removeFirst(dropped)
    }
    let kept = elements.indices.first { $0 == list.count || list[$0] != elements[$0] } ?? elements.count
    elements.removeLast(elements.count - kept)
    digests.removeLast(digests.count - kept)
    for place in kept..<list.count {
      elements.append(list[place])
      digests.append(UInt64(digestOf: list[place]))
    }
    return digests.reduce(0) { $0.followed(by: $1) }
  }
}

extension RequestLedger {
  /// Covers the same as `hashValue`, at a fraction of its cost.
  fileprivate var digest: UInt64 {
    var sum: UInt64 = 0
    for (request, answer) in answers {
      let isUsual = answer == Answer(index: answer.index, outcome: .accepted)
      sum &+= Chance.mix(request.digest.followed(by: isUsual ? answer.index : UInt64(digestOf: answer)))
    }
    return order.reduce(sum) { $0.followed(by: $1.digest) }
  }
}

extension RequestID {
  fileprivate var digest: UInt64 { high.followed(by: low) }
}

extension UInt64 {
  fileprivate init(digestOf value: some Hashable) { self.init(truncatingIfNeeded: value.hashValue) }

  /// Combines two digests; their order counts.
  fileprivate func followed(by next: UInt64) -> UInt64 {
    (self ^ self >> 32) &* 0x9e37_79b9_7f4a_7c15 &+ next
  }
}
