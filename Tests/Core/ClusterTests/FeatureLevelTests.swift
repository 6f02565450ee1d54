import Testing

@testable import Cluster

@Suite struct FeatureLevelTests {
  private static let released: [(level: UInt64, features: [FeatureLevel])] = [
    (1, [.first]),
    (2, [.boundsPurgeBytes]),
    (3, [.checksPortsOnRollback, .retriesRollouts]),
    (5, [.abandonsManagerChanges, .recordsLostCopies, .compensatesLostEntries]),
    (6, [.countsRecoveries]),
    (7, [.pinsVolumes, .validatesParameters, .recordsTransitions, .assignsPorts, .fullStackFormat]),
    (
      8,
      [
        .authorizesEntries, .recordsStackVolumes, .limitsPlaceholders, .lowersDatabaseLimits,
        .disablesWorkersInCopies, .sharesHostPorts, .balancesUDP,
      ]
    ),
    (
      9,
      [
        .recordsCommitPositions, .recordsBackupOrigins, .mergesRevisions, .checksSwarmNames,
        .remembersWithheldSecrets, .restrictsUptimeTargets, .recordsObjects, .sharesACMEAccounts,
        .pacesIngresses, .changesMTU, .movesNodes, .probesAddresses, .managesVolumeData,
      ]
    ),
    (
      10,
      [
        .lendsSecrets, .assignsDatabasePorts, .holdsDependents, .adoptsNewData, .locatesVolumes,
        .restoresJointly, .auditsBackups, .listsOperations, .authorizesEdits, .checksKeptData, .routesHosts,
        .encryptsNewNetworks,
      ]
    ),
    (
      11,
      [
        .handsOverRoutes, .appliesRouteOptions, .rotatesPasswords, .watchesRoutes, .restartsFormerVersions,
        .checksVolumesOnRollback,
      ]
    ),
    (
      12,
      [
        .remembersRecoveredKeys, .keepsEveryPath, .flushesStacks, .authorizesFailures, .endsRolesWithKeys,
        .locatesWithdrawnVolumes, .checksUnwrittenVolumesOnRollback, .groupsUpdates,
        .recordsUncountedFailures,
      ]
    ),
  ]

  @Test("a released feature keeps its level", arguments: released)
  func releasedLevels(level: UInt64, features: [FeatureLevel]) {
    #expect(features.map(\.rawValue) == features.map { _ in level })
  }

  @Test("only a raise needs more of a program than the minimum")
  func understood() {
    #expect(Intent.raise(.current).understoodFrom == .current)
    #expect(Replica.populated(at: .minimum).log.allSatisfy { $0.intent.understoodFrom <= .minimum })
  }

  @Test(
    "a migration runs when its level is crossed, and is repeated only up to level 12",
    arguments: [
      (6, 9, false, false), (9, 10, true, true), (6, 12, true, true), (1, 13, true, true),
      (10, 11, false, true),
      (12, 12, false, true), (11, 13, false, false), (12, 13, false, false), (13, 13, false, false),
    ] as [(UInt64, UInt64, Bool, Bool)])
  func crossing(former: UInt64, new: UInt64, crosses: Bool, crossesOrRepeats: Bool) {
    let raise = Raise(former: FeatureLevel(rawValue: former), new: FeatureLevel(rawValue: new))
    #expect(raise.crosses(.locatesVolumes) == crosses)
    #expect(raise.crossesOrRepeats(.locatesVolumes) == crossesOrRepeats)
  }

  @Test("the raise to level 13 changes only the level and the history")
  func raiseTo13() {
    var replica = Replica.populated(at: FeatureLevel(rawValue: 12))
    // A deployer removes a privilege, so that only the record keeps the image's name reserved.
    let plain = TaskTemplate(image: "tercet.internal/ops/web")
    var privileged = plain
    privileged.mounts = [Mount(kind: .bind, source: "/srv", target: "/srv")]
    replica.accept(
      .access(.grant(operator: "ci", Grant(.deployer, stacks: ["ops"]), key: nil)),
      .deploy(Stack(name: "ops", services: [Service(name: "web", template: privileged)])))
    let removal = Intent.deploy(Stack(name: "ops", services: [Service(name: "other", template: template())]))
    #expect(replica.apply(removal, by: "ci") == .accepted)
    #expect(replica.state.reservedImages.map(\.stack) == ["ops"])

    var expected = replica.state
    replica.accept(.raise(FeatureLevel(rawValue: 13)))
    expected.featureLevel = FeatureLevel(rawValue: 13)
    expected.appliedIndex += 1
    expected.history = replica.state.history
    #expect(replica.state == expected)
  }
}
