import DequeModule
public import WireFormat

/// The snapshot encoding of the whole state. Field 1 is the format version; a newer one is refused.
extension State: WireRecord {
  public static let blank = Self(cluster: "")

  public mutating func describe(to coder: inout WireCoder) {
    coder.version(1, of: "a state")
    if case let cluster = coder.value(2, cluster), coder.isReading { self = State(cluster: cluster) }
    coder.require(!cluster.isEmpty, "a state without its cluster")
    coder.field(3, &appliedIndex)
    coder.field(4, &nodes, by: \.name)
    coder.field(5, &stacks)
    coder.field(6, entries: &services)
    coder.field(7, &tasks, by: \.id)
    coder.field(120, &oneOffs, by: \.id)
    coder.field(8, &databases, by: \.specification.name)
    coder.field(9, &caches, by: \.name)
    coder.field(10, &purges)
    history.intents = Deque(coder.value(11, Array(history.intents)))
    history.purges = Deque(coder.value(12, Array(history.purges)))
    for entry in coder.value(13, requests.entries) where coder.isReading {
      requests.record(entry.request, entry.answer)
    }
    coder.field(14, &managers, unless: .blank)
    coder.field(15, &featureLevel, unless: .first)
    coder.field(16, &recoveries)
    coder.field(17, &network)
    coder.field(18, entries: &purgers)
    coder.field(105, entries: &ingresses)
    coder.field(19, &volumeRecords, by: \.service)
    coder.field(34, entries: &jobs)
    coder.field(20, entries: &removedDatabases)
    coder.field(30, &secrets, by: \.id)
    coder.field(130, entries: &objectLabels)
    coder.field(145, entries: &objectRecords)
    coder.field(110, &certificates, by: \.name)
    coder.field(111, &spareCertificates)
    coder.field(40, entries: &registryLogins)
    coder.field(41, entries: &stackBuilds)
    coder.field(42, &recoveredHashes)
    coder.field(64, &access, unless: .blank)
    coder.field(84, entries: &stackRecords)
    coder.field(85, &reservedImages)
    coder.field(135, &volumes, by: \.name)
    coder.field(136, entries: &volumeMoves)
    coder.field(170, &batches)
    coder.field(137, &staleCopies, by: \.stepID)
    coder.field(138, &heldStacks)
    coder.field(175, entries: &holdOwners)
    coder.field(176, entries: &elapsedTimes)
    coder.field(177, entries: &completions)
    coder.field(178, entries: &vacatedNodes)
    coder.field(150, &localVolumes, by: \.name)
    coder.field(151, &sharedVolumes, by: \.source)
    coder.field(192, &formerLogins)
    coder.field(193, &groups)
    coder.field(194, &lastUpdates)
    coder.field(200, &settings, unless: .blank)
    coder.field(210, &clusterBackup, unless: .blank)
  }
}

extension RequestLedger {
  fileprivate struct Entry: WireRecord {
    static let blank = Self(request: .blank, answer: Answer(index: 0, outcome: .accepted))

    var request: RequestID
    var answer: Answer

    mutating func describe(to coder: inout WireCoder) {
      coder.field(1, &request, required: "a request's identity")
      coder.field(2, &answer.index)
      coder.field(3, &answer.outcome, required: "a request's outcome")
    }
  }

  fileprivate var entries: [Entry] {
    order.map { Entry(request: $0, answer: self[$0] ?? Entry.blank.answer) }
  }
}
