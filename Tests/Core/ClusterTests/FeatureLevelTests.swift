import Testing
import Timing

@testable import Cluster

@Suite struct FeatureLevelTests {
  private static let released: [(level: UInt64, features: [FeatureLevel])] = [
    (1, [.first]),
    (2, [.forgetsNodes, .boundsPurgeBytes, .skipsUnknownFields]),
    (3, [.recordsCompletedTasks, .checksPortsOnRollback, .retriesRollouts, .prefetchesImages]),
    (4, [.recordsFailedTasks, .forcesTakeovers]),
    (5, [.abandonsManagerChanges, .recordsLostCopies, .compensatesLostEntries]),
    (6, [.countsRecoveries]),
    (
      7,
      [
        .clusterNetwork, .backsUpDatabases, .pinsVolumes, .pinsImages, .rollsBackServices, .restartsServices,
        .labelsNodes, .databaseCommands, .validatesParameters, .recordsTransitions, .maintainsDatabases,
        .storesSecrets, .encryptsLog, .assignsPorts, .fullStackFormat, .runsJobs, .controlsAccess,
        .drainsAtShutdown,
      ]
    ),
    (
      8,
      [
        .authorizesEntries, .recordsStackVolumes, .limitsPlaceholders, .sealsExports, .cancelsReinits,
        .abandonsPromotions, .recordsDatabaseFailures, .reportsDamagedCopies, .lowersDatabaseLimits,
        .holdsRequests, .drillsTestCommit, .disablesWorkersInCopies, .runsIngresses, .obtainsCertificates,
        .sharesHostPorts, .balancesUDP, .runsOneOffs, .editsObjects, .runsJobsOnEvents, .limitsJobTime,
      ]
    ),
  ]

  @Test("a released feature keeps its level", arguments: released)
  func releasedLevels(level: UInt64, features: [FeatureLevel]) {
    #expect(features.map(\.rawValue) == features.map { _ in level })
  }

  @Test("a stack needs the highest level among its features, in every pair of them")
  func stackLevel() {
    let features: [(level: UInt64, use: (inout Stack) -> Void)] = [
      (1, { _ in }),
      (7, { $0.services[0].endpoint = ServiceEndpoint() }),
      (7, { $0.services[0].template.ports = [Port(target: 80, published: 0)] }),
      (7, { $0.secrets = [] }),
      (7, { $0.services.append(Self.job { _ in }) }),
      (8, { $0.ingress = Ingress() }),
      (8, { $0.certificates = [] }),
      (8, { $0.services.append(Self.job { $0.timeLimit = .seconds(5) }) }),
      (8, { $0.services.append(Self.job { $0.runsAfterIngressMove = true }) }),
      (8, { $0.services.append(Self.job { $0.runsAfterOutageOf = ["web"] }) }),
    ]
    for first in features {
      for second in features {
        var stack = shop()
        first.use(&stack)
        second.use(&stack)
        #expect(Intent.deploy(stack).requiredLevel.rawValue == max(first.level, second.level))
      }
    }
  }

  private static func job(_ change: (inout Job) -> Void) -> Service {
    var service = Service(name: "job", template: TaskTemplate(image: "job:1"))
    var job = Job()
    change(&job)
    service.job = job
    return service
  }
}
