import Cluster
import Manager
import Timing

// MARK: Database probes

extension ClusterSimulation {
  private static let hungAfter = Duration.seconds(10)
  /// Postgres 13 and later do not know it.
  static let invalidParameter = Setting("wal_keep_segments", "8")

  func addProbes(to seen: inout DatabaseObservation, of model: DatabaseModel, on index: Int, source: Int?) {
    seen.completedRequest = model.completedRequest
    seen.fenceCount = model.fenceCount
    seen.follower?.isReplayPaused = model.isReplayPaused
    seen.follower?.replayDelay = model.backlogSince.flatMap { now - $0 >= .seconds(1) ? now - $0 : nil }
    seen.needsConfiguration = model.server != .stopped && (model.hasOverride || model.isReplayPaused)
    if model.server == .stopped, model.isMarkedStandby {
      seen.contents?.role = .standby(isUnpromoted: !model.wasPromoted)
    }
    if model.server != .stopped, model.isDamaged {
      seen.findings = [ServerFinding(.damaged, "its data is damaged")]
    }
    if model.isDiskFull {
      seen.responsiveness = .diskFull
    } else if model.server != .stopped, let since = model.unresponsiveSince {
      seen.responsiveness = now - since >= Self.hungAfter ? .hung : .overloaded
    } else if model.server != .stopped, model.isOverloaded {
      seen.responsiveness = .overloaded
    }
    switch seen.server {
    case .standby:
      if source.map({ network.connects($0, index) }) == true {
        seen.follower?.link = .confirmed
      }
    case .primary:
      seen.primary?.isFenced = model.isFenced
      guard model.synchronousStandby != nil, let oldest = model.waiting.first,
        now - oldest.since >= .milliseconds(500)
      else { break }
      let isServed = machines.indices.contains {
        self.source(of: seen.database, standby: $0) == index && network.connects(index, $0)
      }
      if !isServed { seen.primary?.standbySilence = now - oldest.since }
    case .stopped, .busy: break
    }
  }

  /// Called when a machine begins a step. The driver's own probe is only the second guard of intact data.
  mutating func checkSource(before action: DatabaseAction, on index: Int) {
    let name = action.specification.name
    guard case .clone(let upstream) = action.step, let own = machines[index].databases[name], !own.isDamaged,
      own.identifier != nil, let primary = machines.first(where: { $0.address == upstream.address })?.name,
      let report = machines[index].process?.read({ $0.reporting.reports[primary] }) ?? nil,
      report.databases.contains(where: { $0.database == name && $0.isDamaged })
    else { return }
    violate(
      .copyNeedsEvidence,
      "\(machines[index].name) begins to replace intact data of \(name), although \(primary) has reported damage"
    )
  }

  func validate(_ specification: DatabaseSpecification, on index: Int) -> ActionResult {
    if machines[index].databases[specification.name]?.isDiskFull == true {
      return .failed("the disk is full")
    }
    return specification.parameters.contains(Self.invalidParameter)
      ? .refused("Postgres rejects \(Self.invalidParameter.name)") : .done
  }
}
