/// A run's event counts.
public struct Counters: Hashable, Sendable {
  private var values = [UInt64](repeating: 0, count: Scenario.Measure.Counter.allCases.count)

  public init() {}

  public subscript(_ counter: Scenario.Measure.Counter) -> UInt64 {
    get { values[counter.place] }
    set { values[counter.place] = newValue }
  }

  public static func - (left: Counters, right: Counters) -> Counters {
    var difference = left
    for place in left.values.indices { difference.values[place] &-= right.values[place] }
    return difference
  }

  public static func + (left: Counters, right: Counters) -> Counters {
    var sum = left
    for place in left.values.indices { sum.values[place] &+= right.values[place] }
    sum[.longestCommit] = max(left[.longestCommit], right[.longestCommit])
    sum[.longestIngressGap] = max(left[.longestIngressGap], right[.longestIngressGap])
    return sum
  }
}

extension Scenario.Measure.Counter {
  fileprivate var place: Int {
    switch self {
    case .elections: 0
    case .terms: 1
    case .truncations: 2
    case .snapshots: 3
    case .installations: 4
    case .restarts: 5
    case .halts: 6
    case .failovers: 7
    case .switchovers: 8
    case .clones: 9
    case .rows: 10
    case .purges: 11
    case .replays: 12
    case .flushes: 13
    case .intents: 14
    case .refusals: 15
    case .timeouts: 16
    case .starts: 17
    case .crashes: 18
    case .faults: 19
    case .lostWrites: 20
    case .lostMessages: 21
    case .overloads: 22
    case .lostRecords: 23
    case .fences: 24
    case .longestCommit: 25
    case .cronStarts: 26
    case .cronMissed: 27
    case .cronSkipped: 28
    case .upgrades: 29
    case .rollbacks: 30
    case .backups: 31
    case .restores: 32
    case .holds: 33
    case .eventRuns: 34
    case .ingressMoves: 35
    case .ingressDrops: 36
    case .longestIngressGap: 37
    case .acceptedLosses: 38
    case .undetectedLosses: 39
    case .movesCopying: 40
    case .movesStopping: 41
    case .movesInstalling: 42
    case .moves: 43
    case .volumeStops: 44
    case .volumeBackups: 45
    case .volumeRestores: 46
    case .updateCommands: 47
    case .waitingServices: 48
    case .drills: 49
    case .copies: 50
    case .recoveries: 51
    case .batches: 52
    case .jointRestores: 53
    case .stops: 54
    case .overloadedTasks: 55
    case .droppedQueues: 56
    case .closedDatabaseSessions: 57
    case .closedServiceSessions: 58
    case .toleratedFaults: 59
    case .tolerance: 60
    case .fenceEvents: 61
    case .originalStops: 62
    case .imageCopies: 63
    case .imageFailures: 64
    case .exports: 65
    case .watchedUpdates: 66
    case .inheritedVolumes: 67
    case .deletedVolumes: 68
    case .files: 69
    case .fills: 70
    case .failedFills: 71
    case .mountStarts: 72
    case .mountKills: 73
    case .mounts: 74
    case .generations: 75
    case .droppedStores: 76
    case .avoidedPorts: 77
    case .returnedJobs: 78
    }
  }
}
