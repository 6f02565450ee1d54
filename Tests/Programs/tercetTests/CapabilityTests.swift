import APIDocuments
import ReleaseFixtures
import Testing

@testable import tercet

@Suite("The table of capabilities, against the releases' recorded answers")
struct CapabilityTests {
  /// The capabilities that each release's manager was the first to have.
  private static let addedToManager: [ReleaseFixture: Set<ManagerCapability>] = [
    .level7: [.fullStackFormat, .databaseCommands, .jobs],
    .level8: [.jobEventsAndTimeLimits, .ingresses, .certificates],
    .level9: [.updateCommands, .databaseCopies, .volumeBackupsAndMoves],
    .level10: [.routes, .operations],
  ]

  /// The capabilities that each release's cluster was the first to have.
  private static let addedToCluster: [ReleaseFixture: Set<ClusterCapability>] = [
    .level7: [.pinnedImages],
    .level8: [.balancedUDPPorts],
    .level9: [.internalNetworks, .ingressMoveSettings, .nodeMoves],
    .level10: [
      .databaseSetup, .assignedDatabasePorts, .volumeLocations, .jointRestores, .salvagingRestores, .batches,
      .holdOwners,
    ],
    .level11: [
      .routeOptions, .portAddresses, .ownerAccess, .settings, .rehearsals, .dataAdoption, .clusterBackups,
    ],
  ]

  private func capabilities<Capability>(
    in added: [ReleaseFixture: Set<Capability>], upTo release: ReleaseFixture
  )
    -> Set<Capability>
  {
    Set(added.filter { $0.key.featureLevel <= release.featureLevel }.values.joined())
  }

  @Test(
    "a manager has the capabilities of its release and of earlier releases",
    arguments: ReleaseFixture.allCases)
  func manager(release: ReleaseFixture) throws {
    let status: ClusterStatus = try release.document("status")
    let supported = Set(ManagerCapability.allCases.filter(status.supports))
    #expect(supported == capabilities(in: Self.addedToManager, upTo: release))
  }

  @Test(
    "a cluster has the capabilities of its feature level and of lower levels",
    arguments: ReleaseFixture.sinceLevel7)
  func cluster(release: ReleaseFixture) throws {
    let nodes: NodeList = try release.document("nodes")
    let supported = Set(ClusterCapability.allCases.filter(nodes.supports))
    #expect(supported == capabilities(in: Self.addedToCluster, upTo: release))
  }

  @Test(
    "a list in the status is refused exactly if the release does not send it",
    arguments: ReleaseFixture.allCases)
  func lists(release: ReleaseFixture) throws {
    let status: ClusterStatus = try release.document("status")
    #expect((try? status.supportedJobs()) == status.jobs)
    #expect((try? status.supportedCertificates()) == status.certificates)
    #expect((try? status.supportedVolumes()) == status.volumes)
    #expect((try? status.supportedOperations()) == status.operations)
  }

  @Test("a refusal has the exit code 1, and names the manager that is too old")
  func refusal() throws {
    let status: ClusterStatus = try ReleaseFixture.level6.document("status")
    let expected = CommandFailure(
      .error, "\(status.answeredBy) runs a version without jobs: upgrade the managers")
    #expect(throws: expected) { try status.supportedJobs() }
  }
}
