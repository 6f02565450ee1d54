import Timing
public import WireFormat

// Reports are soft state, so unknown fields from a newer program are skipped. If the whole report were
// unreadable, its node would count as lost.

extension Report: WireRecord {
  /// The large fields of one node's last report. Most of them are the same in its next one.
  package struct Memos: Sendable {
    fileprivate var description = WireMemo<NodeDescription>()
    fileprivate var tasks = WireMemo<[TaskReport]>()
    fileprivate var databases = WireMemo<[DatabaseObservation]>()
    fileprivate var caches = WireMemo<[CacheReport]>()
    fileprivate var images = WireMemo<[ImageReport]>()
    fileprivate var messages = WireMemo<[FailureText]>()
    fileprivate var network = WireMemo<NetworkReport?>()
    fileprivate var ingresses = WireMemo<[IngressReport]>()
    fileprivate var tags = WireMemo<[ProblemTag]>()
    fileprivate var anonymousVolumes = WireMemo<[AnonymousVolume]>()

    package init() {}
  }

  public static var blank: Self { Self(description: .blank, process: 0, sequence: 0, appliedIndex: 0) }

  package mutating func describe(to coder: inout WireCoder, memos: inout Memos) {
    coder.field(1, &description, memo: &memos.description) {
      $0.field(1, &$1, required: "a report's node")
    }
    coder.field(2, &sequence)
    coder.field(3, &appliedIndex)
    coder.field(4, &tasks, memo: &memos.tasks) { coder, tasks in
      coder.field(4, &tasks)
      if coder.isReading { tasks.sort { $0.task < $1.task } }
    }
    coder.field(5, &databases, memo: &memos.databases)
    coder.field(130, &acknowledged)
    coder.field(6, &caches, memo: &memos.caches)
    var messages = problems.map(\.message)
    var tags = problems.tags
    coder.field(7, &messages, memo: &memos.messages)
    coder.field(8, &process)
    coder.field(9, &images, memo: &memos.images)
    coder.field(177, boxed: &pullingImages)
    coder.field(40, &challenges)
    coder.field(41, &routes)
    coder.field(120, &refusedImages)
    oneOffs = coder.value(121, oneOffs.map(\.rawValue)).map { TaskID($0) }
    coder.field(10, &lacksEngine)
    coder.field(135, &volumeSteps)
    coder.field(150, &markedVolumes)
    coder.field(151, &sharedMounts)
    coder.field(160, &anonymousVolumes, memo: &memos.anonymousVolumes)
    coder.field(11, &network, memo: &memos.network)
    coder.field(58, &outside)
    coder.field(105, &ingresses, memo: &memos.ingresses)
    coder.field(50, &guardKey)
    coder.field(30, boxed: &unheard)
    coder.field(64, &isShuttingDown)
    coder.field(65, &memoryLimitBytes)
    coder.field(66, &awaitsEngine)
    coder.field(74, &tags, memo: &memos.tags)
    coder.field(100, &holds, unless: .blank)
    coder.skipUnknownFields()
    guard coder.isReading else { return }
    problems = [Problem](messages: messages, tags: tags)
  }

  public mutating func describe(to coder: inout WireCoder) {
    var memos = Memos()
    describe(to: &coder, memos: &memos)
  }
}

extension ImageReport: WireRecord {
  public static let blank = Self(image: "", failure: nil)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &image)
    let isThere = coder.value(2, isThere)
    let message = coder.value(3, failure ?? "")
    failure = isThere ? nil : message
    coder.skipUnknownFields()
  }
}

extension TaskReport: WireRecord {
  public static var blank: Self { Self(task: TaskID(0), name: "", phase: .preparing) }

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &task, required: "a task's identity")
    coder.field(2, &phase, required: "a task's phase")
    coder.field(3, &name)
    coder.field(4, &closedPorts)
    coder.field(19, &container)
    coder.field(20, &wasHealthy)
    coder.field(21, &isLastResort)
    coder.field(30, &strayListeners)
    coder.field(31, &listensElsewhere)
    coder.field(32, &sidePorts)
    coder.field(33, &identity)
    coder.field(34, &isHung)
    coder.field(35, &listensOnPort)
    coder.field(36, &listeningPorts)
    coder.field(37, &awaitsPorts)
    coder.field(38, &missingPorts)
    coder.field(39, &awaitsOwnCheck)
    coder.skipUnknownFields()
  }
}

extension TaskReport.Phase: WireRecord {
  public static let blank = preparing

  public mutating func describe(to coder: inout WireCoder) {
    coder.oneOf(&self, "a task's phase") {
      $0.add(1, .preparing)
      $0.add(2, .starting)
      $0.add(3, .healthy)
      $0.add(4, .serving)
      $0.add(5, .unhealthy)
      $0.skipsUnknownFields = true
      $0.add(6, at: 1, 2, Self.ended) {
        if case .ended(let succeeded, let message) = $0 { (succeeded, message) } else { nil }
      }
    }
  }
}

extension CacheReport: WireRecord {
  public static let blank = Self(cache: "", isReachable: false, position: 0, bans: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &cache)
    coder.field(2, &isReachable)
    coder.field(3, &position)
    coder.field(4, &bans)
    coder.field(5, &counts)
    // The position is stored plus one, so that position 0 differs from nil.
    let after = coder.value(6, settled.map { $0 + 1 } ?? 0)
    settled = after == 0 ? nil : after - 1
    coder.field(7, &gap)
    coder.skipUnknownFields()
  }
}

extension CacheGap: WireRecord {
  public static let blank = Self(missedThrough: 0, sentThrough: 0, needsReplacement: false)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &missedThrough)
    coder.field(2, &sentThrough)
    coder.field(3, &needsReplacement)
    coder.skipUnknownFields()
  }
}

extension CacheCounts: WireRecord {
  public static let blank = Self(objects: 0, hits: 0, misses: 0)

  public mutating func describe(to coder: inout WireCoder) {
    coder.field(1, &objects)
    coder.field(2, &hits)
    coder.field(3, &misses)
    coder.skipUnknownFields()
  }
}
